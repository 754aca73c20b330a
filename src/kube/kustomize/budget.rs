//! Limits how far a step can grow the resources by writing one value to many places.

use std::cell::Cell;

use crate::Result;
use crate::resource::Resource;
use crate::yaml::size;

/// For all resources of a kustomization together.
const MAX_BYTES: usize = 64 << 20;

/// The bytes that may still be added.
pub(crate) struct Budget(Cell<usize>);

impl Budget {
    /// What `resources` leave of the limit.
    pub(crate) fn after(resources: &[Resource]) -> Self {
        let used_bytes = resources.iter().map(|one| size(&one.object)).sum();
        Self(Cell::new(MAX_BYTES.saturating_sub(used_bytes)))
    }

    /// Fails if less than `bytes` is left.
    pub(crate) fn spend(&self, bytes: usize) -> Result {
        let left = self.0.get().checked_sub(bytes);
        self.0.set(left.ok_or("the objects have become too large")?);
        Ok(())
    }
}

/// Changes each resource, and stops once they are too large together.
pub(crate) fn change_each(
    resources: &mut [Resource],
    change: &mut dyn FnMut(&mut Resource) -> Result,
) -> Result {
    let budget = Budget::after(resources);
    resources.iter_mut().try_for_each(|resource| {
        let before = size(&resource.object);
        change(resource)?;
        budget.spend(size(&resource.object).saturating_sub(before))
    })
}
