//! Tests Samba's WINS servers against measurements of the real ones.
