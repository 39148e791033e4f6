//! Tests the search for a fix and the checklist that `winstorm retire` writes.
