//! Tests DNS servers other than Microsoft's.
