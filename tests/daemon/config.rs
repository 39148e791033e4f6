//! Tests of the configuration file, reloading, privileges and systemd.
