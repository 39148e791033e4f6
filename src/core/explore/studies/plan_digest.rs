//! The digest that identifies a plan, for resuming a sweep and for skipping a repeated trial.

use std::fmt::{self, Write};
use winstorm_base::Digest;
use winstorm_language::document::write_value;
use winstorm_scenario::Plan;

const BLOCK_BYTES: usize = 4096;

/// Returns a digest of everything in `plan` that can affect a run, or `None` if the plan does not
/// have the document from which it was loaded.
///
/// Comments, layout and the location of the file do not count, nor whether a value comes from the
/// file or from an override.
///
/// A closure is identified by its source and its description. Code that replaces a closure of a
/// loaded plan must therefore change the description too.
pub(crate) fn plan_digest(plan: &Plan) -> Option<u64> {
    let Plan {
        plugins,
        title,
        duration,
        seed,
        shuffles_events,
        epoch_unix_s,
        world,
        installed,
        workloads,
        faults,
        swarm,
        steps,
        bundles,
        probes,
        expects,
        awaited,
        source_digest,
        impact_since,
        impact_caveats,
        impact_guesses,
        impact_unread,
        source,
        opening_comment: _,
        text: _,
        reliability: _,
        vary: _,
        kb: _,
        notes: _,
        files: _,
        verbatim_files: _,
        has_small: _,
    } = plan;
    let settings = source.settings();
    if settings.is_empty() {
        return None;
    }

    let mut text = TextDigest { digest: Digest::default(), block: Vec::new() };
    text.add(&(plugins, title, duration.0, seed, shuffles_events, epoch_unix_s, source_digest));
    text.add(&(world, installed, workloads, faults, swarm, steps, bundles));
    text.add(&(probes, expects, awaited));
    text.add(&impact_since.map(|since| since.0));
    text.add(&(impact_caveats, impact_guesses, impact_unread));
    let mut digest = text.finish();

    // `Debug` text alone would confuse different plans: it rounds 1h 5min 10s to `1 h 5 min`.
    for (path, value) in settings {
        for key in path {
            digest.fold_bytes(key.as_bytes());
        }
        digest.fold_bytes(write_value(value).as_bytes());
    }
    Some(digest.value())
}

/// The digest of a text that may be too long to keep in memory.
struct TextDigest {
    digest: Digest,
    /// The text that has not been folded into `digest` yet.
    block: Vec<u8>,
}

impl TextDigest {
    fn add(&mut self, value: &dyn fmt::Debug) {
        write!(self, "{value:?}").expect("writing to memory cannot fail");
    }

    fn finish(mut self) -> Digest {
        self.digest.fold_bytes(&self.block);
        self.digest
    }
}

impl Write for TextDigest {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        // Hash fixed-size blocks, because the formatter does not guarantee how it splits the text.
        self.block.extend_from_slice(text.as_bytes());
        while self.block.len() >= BLOCK_BYTES {
            self.digest.fold_bytes(&self.block[..BLOCK_BYTES]);
            self.block.drain(..BLOCK_BYTES);
        }
        Ok(())
    }
}
