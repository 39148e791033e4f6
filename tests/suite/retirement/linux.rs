//! Tests the import of Linux hosts, and the recorded rehearsal.
