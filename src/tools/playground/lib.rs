//! The WebAssembly module of `playground.html`, which answers the page's requests without a server.
//!
//! `src/tools/web/view/worker.ts` provides the imports. The page cancels a request by terminating the worker.

#![cfg(target_family = "wasm")]
#![expect(unsafe_code, reason = "the module exchanges bytes with JavaScript")]

use serde_json::json;
use std::time::Duration;
use winstorm_view::{Client, Session, SessionOptions};

/// The memory that a run may need, in bytes. The module can address twice as much.
const MEMORY: u64 = 2 << 30;

#[link(wasm_import_module = "page")]
unsafe extern "C" {
    /// Copies the current request to `buffer`.
    fn receive(buffer: *mut u8);
    /// Passes a message of `length` bytes to the page.
    fn send(message: *const u8, length: usize);
    /// Returns the milliseconds since the current request began.
    safe fn elapsed() -> u32;
}

/// Creates the session, which lives as long as the module.
#[unsafe(no_mangle)]
extern "C" fn start() -> &'static Session {
    // A panic cannot be caught in WebAssembly, so it is reported before the module aborts.
    std::panic::set_hook(Box::new(|panic| {
        Page.send(json!({ "error": format!("internal error in winstorm: {panic}") }).to_string());
    }));
    let options = SessionOptions { memory: Some(MEMORY), ..SessionOptions::default() };
    Box::leak(Box::new(Session::new(winstorm::plugins(), options)))
}

/// Answers the current request, which has `length` bytes.
#[unsafe(no_mangle)]
extern "C" fn handle(session: &Session, length: usize) {
    let mut request = vec![0; length];
    // SAFETY: The worker writes exactly `length` bytes.
    unsafe { receive(request.as_mut_ptr()) };
    session.handle(&request, &Page);
}

struct Page;

impl Client for Page {
    fn send(&self, message: String) {
        // SAFETY: The worker copies the bytes before it returns.
        unsafe { send(message.as_ptr(), message.len()) };
    }

    fn is_gone(&self) -> bool {
        false
    }

    fn elapsed(&self) -> Duration {
        Duration::from_millis(elapsed().into())
    }
}
