//! Tests captures in the forms in which people have them.
