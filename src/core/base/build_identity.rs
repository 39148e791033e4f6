//! The identity of a build, which stored results and recordings carry.

use crate::Digest;
use serde::{Deserialize, Serialize};
use std::fmt;

/// The checksum of this crate's sources.
const SOURCES: u32 = winstorm_derive::source_checksum!();

/// The build of winstorm that made a result. Only equal builds are sure to make the same run from a
/// scenario and a seed.
///
/// Its text is `0.4.0 (build 5e0f3a91c2d7)`. In JSON, it has the fields `version` and `build`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Default, Debug, Serialize, Deserialize)]
pub struct Build {
    /// The number of the release.
    pub version: String,
    /// A digest of the sources that decide a run. Builds before 0.4.0 had none.
    #[serde(rename = "build", default, skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
}

impl Build {
    /// Returns the build that consists of this crate and of those with the checksums `sources`. A
    /// crate gets its checksum from [`source_checksum`](crate::source_checksum).
    pub fn from_sources(sources: impl IntoIterator<Item = u32>) -> Build {
        let mut digest = Digest::default();
        digest.fold(SOURCES.into());
        for checksum in sources {
            digest.fold(checksum.into());
        }
        // Twelve digits tell builds apart, and cannot be mistaken for the digest of a run.
        let id = format!("{:012x}", digest.value() >> 16);
        Build { version: env!("CARGO_PKG_VERSION").to_string(), id: Some(id) }
    }
}

impl fmt::Display for Build {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.id {
            Some(id) => write!(f, "{} (build {id})", self.version),
            None => f.write_str(&self.version),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_crate_takes_part() {
        let build = Build::from_sources([1, 2]);
        assert_eq!(build, Build::from_sources([1, 2]));
        assert_ne!(build, Build::from_sources([0, 2]));
        assert_ne!(build, Build::from_sources([1, 3]));
    }

    #[test]
    fn a_release_without_an_id_is_read() {
        let build: Build = serde_json::from_str(r#"{"version":"0.3.0"}"#).unwrap();
        assert_eq!(build.to_string(), "0.3.0");
    }
}
