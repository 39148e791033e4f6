//! The connection over which one request is answered.

use crate::jobs::Item;
use serde::Serialize;
use std::time::Duration;
use ts_rs::TS;

/// The answer to a request, or an error message for the user.
pub(crate) type Answer<T> = Result<T, Box<dyn std::error::Error>>;

/// The page that waits for the answer to a request.
pub trait Client: Sync {
    /// Sends one message, a JSON object on one line. Any number of messages with the key `progress` or
    /// `item` is followed by one with `answer` or `error`.
    fn send(&self, message: String);

    /// Returns `true` if the page has canceled the request or has been closed. Long work polls this
    /// method often.
    fn is_gone(&self) -> bool;

    /// Returns the real time since the request arrived.
    fn elapsed(&self) -> Duration;
}

/// A message to the page other than the answer.
#[derive(Serialize, TS)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Message {
    /// The finished and the total units of work.
    Progress(u64, u64),
    Item(Item),
    Error(String),
}

impl Message {
    pub(crate) fn send_to(self, client: &dyn Client) {
        client.send(serde_json::to_string(&self).expect("a message has only strings as keys"));
    }
}

/// Reports that `done` of `total` units of work are finished.
pub(crate) fn report_progress(client: &dyn Client, done: u64, total: u64) {
    Message::Progress(done, total).send_to(client);
}

/// Fails if the request was canceled, in which case the work done for it is incomplete.
pub(crate) fn ensure_wanted(client: &dyn Client) -> Answer<()> {
    if client.is_gone() { Err("the request was canceled".into()) } else { Ok(()) }
}
