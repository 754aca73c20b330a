//! Validation of Namespaces. (`pkg/apis/core/validation`, 1.37.)

use super::field::Field;
use super::metadata::finalizer_domain;
use super::qualified_name;

pub(crate) fn namespace(namespace: &Field<'_>) {
    for item in namespace.items("spec.finalizers") {
        finalizer(&item.with_path("spec.finalizers"));
    }
}

/// An update through `finalize`.
pub(crate) fn finalize(namespace: &Field<'_>) {
    namespace
        .items("spec.finalizers")
        .iter()
        .for_each(finalizer);
}

fn finalizer(name: &Field<'_>) {
    name.format(qualified_name);
    finalizer_domain(name);
}
