//! Tests the options that an imported DHCP server gives to each client.
