//! Tests of `winstorm import` and `winstorm audit` that need the program. The importers
//! themselves are tested in `src/tools/import/tests/integration`.

mod anonymous;
mod audit;
mod captures;
mod clusters;
mod command;
mod evidence;
mod folders;
mod formats;
mod messy_files;
mod packaged;
mod replicas;
mod settings;
mod windows;
