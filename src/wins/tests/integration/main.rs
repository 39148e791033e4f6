//! Integration tests of the servers on real files.

mod store_files;
