//! Tests of `winstorm admin` and the control socket.
