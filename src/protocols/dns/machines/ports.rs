//! The ports of DNS, LLMNR and mDNS.

/// The port on which DNS servers listen (RFC 1035 4.2).
pub const PORT: u16 = 53;
/// The port on which hosts answer LLMNR queries (RFC 4795 section 2).
pub const LLMNR_PORT: u16 = 5355;
/// The port on which hosts answer mDNS queries (RFC 6762 section 3).
pub const MDNS_PORT: u16 = 5353;
/// The source port of simulated resolvers. Real resolvers use any dynamic port.
pub const CLIENT_PORT: u16 = 49153;
