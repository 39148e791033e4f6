//! The congestion window of a sender: slow start and congestion avoidance (RFC 5681 section 3.1).
//!
//! The window grows with the bytes that are acknowledged, not with the number of acknowledgements
//! (RFC 3465), as it did in the kernel that the model was compared with.

/// The number of bytes that a sender lets the network hold.
#[derive(Copy, Clone, Debug)]
pub(super) struct CongestionWindow {
    /// The size of the window in bytes (cwnd), at least one segment.
    size: usize,
    /// The size at which slow start ends (ssthresh).
    threshold: usize,
    /// The size before the window was last halved.
    size_before_loss: usize,
    /// The bytes acknowledged in congestion avoidance since the window last grew.
    acknowledged: usize,
    /// The maximum segment size in bytes.
    segment: usize,
}

impl CongestionWindow {
    /// Creates a window of `segments` segments of `segment` bytes each, in slow start.
    pub(super) fn new(segments: usize, segment: usize) -> CongestionWindow {
        assert!(segments > 0 && segment > 0, "a window holds at least one segment");
        let size = segments * segment;
        CongestionWindow {
            size,
            threshold: usize::MAX,
            size_before_loss: size,
            acknowledged: 0,
            segment,
        }
    }

    /// Returns the size of the window in bytes.
    pub(super) fn size(&self) -> usize {
        self.size
    }

    /// Opens the window for `bytes` newly acknowledged bytes, unless it already exceeds the
    /// receiver's `peer_window`.
    pub(super) fn grow(&mut self, bytes: usize, peer_window: usize) {
        if self.size >= peer_window {
            return;
        }
        if self.size < self.threshold {
            self.size += bytes.min(2 * self.segment);
            return;
        }
        self.acknowledged += bytes;
        if self.acknowledged >= self.size {
            self.acknowledged -= self.size;
            self.size += self.segment;
        }
    }

    /// Halves the window after a loss.
    pub(super) fn halve(&mut self) {
        self.size_before_loss = self.size;
        self.threshold = (self.size / 2).max(2 * self.segment);
        self.size = self.threshold;
        self.acknowledged = 0;
    }

    /// Lets slow start regain the size from before a loss that has turned out to be none (RFC 4015).
    pub(super) fn undo(&mut self) {
        self.threshold = self.threshold.max(self.size_before_loss);
    }

    /// Begins slow start again, from at most `segments` segments.
    pub(super) fn restart(&mut self, segments: usize) {
        self.size = self.size.min(segments * self.segment);
    }
}
