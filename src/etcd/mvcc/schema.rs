//! The storage version, which etcd records in the database since 3.6 (`server/storage/schema`).

use etcd_version::{Minor, major_minor};

use crate::{Result, Store, bucket};

/// The storage version in a database, such as `3.6.0`; `None` in the schema of 3.5.
pub fn storage_version(tx: &bolt::ReadTx) -> Result<Option<String>> {
    let stored = crate::open::get(tx, bucket::META, bucket::STORAGE_VERSION)?;
    Ok(stored.map(|version| String::from_utf8_lossy(&version).into_owned()))
}

/// Whether a cluster version is 3.6 or later.
pub(crate) fn is_versioned(cluster_version: &str) -> bool {
    major_minor(cluster_version) >= Some(Minor::V3_6.numbers())
}

impl Store {
    /// The storage version; `3.5.0` if the database records none.
    pub fn storage_version(&self) -> Result<String> {
        let stored = storage_version(&self.db.read().begin_read()?)?;
        Ok(stored.unwrap_or_else(|| "3.5.0".into()))
    }

    /// Migrates the database to the cluster version and commits it. Returns the new storage
    /// version, or `None` if there was nothing to do.
    pub fn migrate_to_cluster_version(&self) -> Result<Option<String>> {
        let version = self.membership().version.clone();
        let Some(version) = version.filter(|version| Minor::from_version(version).is_some()) else {
            return Ok(None);
        };
        // Members of 3.5 read the cluster version from raft snapshots.
        self.v2_put_version(&version);
        if self.storage_version()? == version {
            return Ok(None);
        }
        {
            let batch = &mut self.state.write().view.gathering;
            if is_versioned(&version) {
                batch.put(bucket::META, bucket::STORAGE_VERSION, version.as_bytes());
            } else {
                batch.delete(bucket::META, bucket::STORAGE_VERSION);
            }
        }
        self.commit()?;
        Ok(Some(version))
    }
}
