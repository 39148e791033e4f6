//! TODO(55): delete this file once the cluster uses `DiskKeys`.

use crate::grammar::Kind::*;
use crate::parameters::{Parameters, parameters};
use winstorm_sim::disk::DiskParams;

/// The keys of a host's `disk` table.
pub const DISK_PARAMETERS: Parameters<DiskParams> = parameters! {
    profiles: vec![("", DiskParams::default())];
    DiskParams {
        write: Duration, "The base latency of a write.";
        read: Duration, "The base latency of a read.";
        per_page: Duration, "The additional time for each 4096 bytes transferred.";
        sync: Duration, "The time to flush written data to the disk.";
        capacity: Size, "The storage capacity of the disk.";
    }
    without {}
};
