//! Tests of failing disks, backups, scavenging and monitoring.
