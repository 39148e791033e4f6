//! Tests of the limits on connections, the log and the hook.
