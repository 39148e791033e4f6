//! The parts of a host, and its interface to the services that run on it.

