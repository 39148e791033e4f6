//! Tests of the requests behind `winstorm view`. `tests/scripts/page/view.py` tests the page in a browser.

mod actions;
mod faults;
mod files;
mod http;
mod inspection;
mod jobs;
mod map;
mod opening;
mod support;
