//! Tests the import of the output of Windows commands.
