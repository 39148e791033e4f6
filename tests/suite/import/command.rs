//! Tests the arguments of `import`. The tests with a live server are in `src/tools/wins/tests`.

use crate::support::program::output_of;
use winstorm_import_fixtures::scenarios::assert_contains_all;

#[test]
fn a_folder_stands_for_its_files() {
    assert_contains_all(
        &output_of(0, &["import", "docs/guide/retire"]),
        &["press-1: nt40", "_ldap._tcp.dc._msdcs", "by = \"locator\""],
    );
}
