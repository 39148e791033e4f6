//! Tests of `.reg` files: their effects, their error messages and round trips.

use super::*;
use proptest::prelude::*;

fn messages(text: &str) -> Vec<String> {
    RegFile::parse(text).err().iter().flatten().map(|error| error.to_string()).collect()
}

#[test]
fn an_export_round_trips() {
    let mut one = sample();
    one.set_security(&path(r"Software\App\Empty"), None).expect("set");
    let text = one.export(&path(APP), RegDialect::Version5).expect("export");
    let mut two = Registry::new();
    two.import(&text).expect("import");
    assert_eq!(one, two);
    assert!(text.split("\r\n").all(|line| line.chars().count() <= 80), "{text}");
    // Importing the same text again changes nothing.
    two.import(&text).expect("import");
    assert_eq!(one, two);
    let file = RegDialect::Version5.file_bytes(&text);
    assert_eq!(file[..4], [0xFF, 0xFE, b'W', 0]);
    assert_eq!(reg_file_text(&file), text);
}

#[test]
fn regedit4_writes_strings_in_the_code_page() {
    let mut one = sample();
    one.set_security(&path(r"Software\App\Empty"), None).expect("set");
    let text = one.export(&path(APP), RegDialect::Regedit4).expect("export");
    assert!(text.starts_with("REGEDIT4\r\n\r\n[HKEY_LOCAL_MACHINE\\Software\\App]\r\n"));
    assert!(text.contains("\"List\"=hex(7):6f,6e,65,00,74,77,6f,00,00\r\n"), "{text}");
    assert_eq!(one, read(&RegDialect::Regedit4.file_bytes(&text)));
    // Characters outside the code page are rejected, not garbled.
    let key = path(APP);
    for value in [Value::sz("\u{3B1}"), Value::multi_sz(["\u{3B1}"])] {
        one.set(&key, "Greek", value).expect("set");
        let refused = one.export(&key, RegDialect::Regedit4);
        let name = "Greek".to_string();
        assert_eq!(refused, Err(ExportError::NotAnsi { path: key.clone(), name }));
        assert!(one.export(&key, RegDialect::Version5).is_ok());
    }
    one.set(&key, "Greek", Value::from_raw(REG_SZ, b"odd")).expect("set");
    assert!(one.export(&key, RegDialect::Regedit4).is_err());
    assert!(one.export(&path("Nowhere"), RegDialect::Version5).is_err());
}

#[test]
fn an_import_applies_its_changes() {
    let mut registry = sample();
    let text = "\u{FEFF}REGEDIT4\n\n; a comment \\\n\
        [HKEY_LOCAL_MACHINE\\SOFTWARE\\App]\n\
        @=\"new\" ; and why\n\
        \"Text\" = \"a\\\\b\\\"c;\"\n\
        \"Number\"=DWORD:10; sixteen\n\
        \"Lines\"=-\n\
        \"Not there\"=-\n\
        \"Bytes\"=hex:00,1,\\\n  fF\n\
        \"Nothing\"=hex:\n\
        \"Expand\"=hex(2):25,41,25,00\n\
        \"Quad\"=hex(b):\\\r\n  01,02\r\n\
        [-HKLM\\Software\\App\\Sub [1]] ; gone\n\
        [-HKLM\\Software\\Not there]\n\
        [HKLM\\Software\\New [key]]\n\x1A";
    registry.import(text).expect("import");
    let key = path(APP);
    let value = |name: &str| registry.get(&key, name).cloned();
    assert_eq!(value(""), Some(Value::sz("new")));
    assert_eq!(value("Text"), Some(Value::sz("a\\b\"c;")));
    assert_eq!(value("Number"), Some(Value::Dword(16)));
    assert_eq!(value("Lines"), None);
    assert_eq!(value("Bytes"), Some(Value::binary(&[0, 1, 255])));
    assert_eq!(value("Nothing"), Some(Value::binary(&[])));
    assert_eq!(value("Expand"), Some(Value::expand_sz("%A%")));
    assert_eq!(value("Quad"), Some(Value::from_raw(REG_QWORD, &[1, 2])));
    assert!(!registry.exists(&path(r"Software\App\Sub [1]")));
    assert!(registry.exists(&path(r"Software\New [key]")));
    let file = RegFile::parse(text).expect("a text");
    assert_eq!(file.keys().count(), 4);
}

#[test]
fn every_error_is_reported_with_its_line() {
    let text = r#"Windows Registry Editor Version 5.00

"early"=dword:1
[HKEY_USERS\App]
"unread"=dword:1
[\Software]
[HKEY_LOCAL_MACHINE\Software
[HKEY_LOCAL_MACHINE\\Software]
[HKEY_LOCAL_MACHINE\Software] more
[-HKEY_LOCAL_MACHINE]
[HKEY_LOCAL_MACHINE]
"in the root"=dword:1
[-HKEY_LOCAL_MACHINE\Gone]
"in a deleted key"=dword:1
[HKEY_LOCAL_MACHINE\Software]
value=1
"open
"a\b"=dword:1
"a":dword:1
"a"=dword:123456789
"a"=dword:
"a"=dword:xyz ; no
"a"=hex(zz):00,\
  00
"a"=hex:00,\
  01,0g,\
  02
"a"=hex:00\
  01
"a"=hex:00,\

"a"=hex:00,\
[HKEY_LOCAL_MACHINE\Software]
"a"=text
"a"="text" text
"a"=- -
"a"=hex 00
"a"=hex:00,,01
"a"=hex:00,
"a"="C:\\dir\"
"b"="\u00E4"
"good"=dword:1
"#;
    let expected = r#"
line 3: this value is not inside a key; expected a line such as `[HKEY_LOCAL_MACHINE\Software]` first
line 6: `\Software` does not include a hive; run hivexregedit with `--prefix 'HKEY_LOCAL_MACHINE\SYSTEM'`
line 7: expected `]` at the end of the key path
line 8: `\Software` begins with a backslash; a path is relative to HKEY_LOCAL_MACHINE
line 9: expected the end of the line or `;` after the data, found `more`
line 10: HKEY_LOCAL_MACHINE itself cannot be deleted
line 12: HKEY_LOCAL_MACHINE itself cannot contain values
line 14: this value belongs to a key that is being deleted
line 16: expected `[`, `@`, `"` or `;` at the start of the line, found `v`
line 17: expected `"` at the end of the string
line 18: expected `\\` or `\"` in a string, found `\b`
line 19: expected `=` after the value name
line 20: expected 1 to 8 hexadecimal digits after `dword:`, found `123456789`
line 21: expected 1 to 8 hexadecimal digits after `dword:`, found ``
line 22: expected 1 to 8 hexadecimal digits after `dword:`, found `xyz`
line 23: expected a type code of 1 to 8 hexadecimal digits in the parentheses, found `zz`
line 26: expected a byte of 1 or 2 hexadecimal digits, found `0g`
line 28: expected `,` before the `\` that continues the line
line 30: expected another line of bytes after `\`
line 32: expected another line of bytes after `\`
line 34: expected a quoted string, `dword:`, `hex:`, `hex(N):` or `-`, found `text`
line 35: expected the end of the line or `;` after the data, found `text`
line 36: expected the end of the line or `;` after the data, found `-`
line 37: expected a quoted string, `dword:`, `hex:`, `hex(N):` or `-`, found `hex 00`
line 38: expected a byte of 1 or 2 hexadecimal digits, found ``
line 39: expected a byte of 1 or 2 hexadecimal digits, found ``
line 40: expected `"` at the end of the string
line 41: expected `\\` or `\"` in a string, found `\u`
"#;
    assert_eq!(messages(text), Vec::from_iter(expected.lines().skip(1)));
    // A file with errors changes nothing.
    let mut registry = sample();
    assert!(registry.import(text).is_err());
    assert_eq!(registry, sample());
}

/// Imports `file`, in any encoding, into a new registry.
fn read(file: &[u8]) -> Registry {
    let mut registry = Registry::new();
    registry.import(&reg_file_text(file)).unwrap_or_else(|errors| panic!("{errors:?}"));
    registry
}

#[test]
fn a_file_is_read_in_every_encoding_and_with_every_line_end() {
    let text = "Windows Registry Editor Version 5.00\r\n\r\n[HKEY_LOCAL_MACHINE\\Software\\App]\r\n\
                \"Straße\"=\"Köln\"\r\n\"Bytes\"=hex:00,\\\r\n  01\r\n";
    let expected = read(text.as_bytes());
    assert_eq!(expected.get(&path(APP), "straße"), Some(&Value::sz("Köln")));
    let little = |text: &str| text.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<u8>>();
    let big = |text: &str| text.encode_utf16().flat_map(u16::to_be_bytes).collect::<Vec<u8>>();
    let marked = format!("\u{FEFF}{text}");
    let unix = text.replace("\r\n", "\n");
    let files = [
        marked.clone().into_bytes(),
        little(&marked),
        big(&marked),
        little(text),
        big(text),
        little(&unix),
        unix.into_bytes(),
        text.replace("\r\n", "\r").into_bytes(),
    ];
    for file in files {
        assert_eq!(read(&file), expected, "{:?}", &file[..8]);
    }
    let old = text.replace("Windows Registry Editor Version 5.00", "REGEDIT4");
    assert_eq!(read(&RegDialect::Regedit4.file_bytes(&old)), expected);
}

#[test]
fn what_other_tools_write_is_read() {
    let text = "Windows Registry Editor Version 5.00\n\n\
        [HKEY_LOCAL_MACHINE\\SYSTEM\\]\n\n\
        [HKEY_LOCAL_MACHINE\\SYSTEM\\ControlSet001\\Services\\App]\n\
        \"Path\"=str(2):\"%windir%\\\\app\"\n\
        \"Text\"=str:\"a\"\n\
        \"Lines\"=\"one\ntwo [3]\nthree\"\n\
        \"Next\"=dword:1\n\
        [HKEY_LOCAL_MACHINE\\SYSTEM\\ControlSet0011]\n";
    let registry = read(text.as_bytes());
    let key = path(r"System\CurrentControlSet\Services\App");
    let value = |name: &str| registry.get(&key, name).cloned();
    assert_eq!(value("Path"), Some(Value::expand_sz(r"%windir%\app")));
    assert_eq!(value("Text"), Some(Value::sz("a")));
    assert_eq!(value("Lines"), Some(Value::sz("one\r\ntwo [3]\r\nthree")));
    assert_eq!(value("Next"), Some(Value::Dword(1)));
    assert!(registry.exists(&path(r"System\ControlSet0011")));
    let file = RegFile::parse(text).expect("a text");
    assert_eq!(file.line_of(&key, "text"), Some(7));
    assert_eq!((file.line_of(&key, "none"), file.line_of(&path("X"), "")), (Some(5), None));
}

#[test]
fn values_without_data_share_their_line_with_the_next() {
    // reged 0.1, from the chntpw package, writes empty values this way.
    let text = "Windows Registry Editor Version 5.00\r\n\r\n[HKEY_LOCAL_MACHINE\\Software\\App]\r\n\
        \"None\"=hex(0):\"Empty\"=hex:@=hex(0):\"Raw\"=hex:01,02,\\\r\n  03\r\n\"Last\"=dword:00000007\r\n";
    let registry = read(text.as_bytes());
    let data = |name| registry.get(&path(APP), name).map(|value| (value.kind(), value.data()));
    assert_eq!(data("None"), Some((0, Vec::new())));
    assert_eq!(data("Empty"), Some((3, Vec::new())));
    assert_eq!(data(""), Some((0, Vec::new())));
    assert_eq!(data("Raw"), Some((3, vec![1, 2, 3])));
    assert_eq!(data("Last"), Some((4, vec![7, 0, 0, 0])));
    // Any number of joined values must parse without overflowing the stack.
    let many = format!("REGEDIT4\n[HKLM\\{APP}]\n{}\"b\"=dword:1\n", "\"a\"=hex:".repeat(100_000));
    let key = read(many.as_bytes()).key(&path(APP)).map(|key| key.values().count());
    assert_eq!(key, Some(2));
}

#[test]
fn strings_with_their_kind_may_lack_escapes() {
    // The output of `hivexregedit --export --unsafe-printable-strings`, and Wine's equivalent.
    for folder in [r"C:\WINNT\wins", r"C:\\WINNT\\wins"] {
        let text = format!(
            "Windows Registry Editor Version 5.00\n\n[HKEY_LOCAL_MACHINE\\SOFTWARE\\]\n\n\
             [HKEY_LOCAL_MACHINE\\SOFTWARE\\App]\n\"A\"=str(1):\"{folder}\"\n\"B\"=str(2):\"%windir%\"\n"
        );
        let registry = read(text.as_bytes());
        assert_eq!(registry.get(&path(APP), "A"), Some(&Value::sz(r"C:\WINNT\wins")));
        assert_eq!(registry.get(&path(APP), "B"), Some(&Value::expand_sz("%windir%")));
    }
}

#[test]
fn user_sections_are_skipped_and_reported() {
    let text = "REGEDIT4\n[HKEY_CURRENT_USER\\Software]\n\"a\"=odd\n\"b\"=hex:00,\\\n  zz\n\
                [HKEY_CURRENT_USER\\X]\n[-HKEY_USERS\\S-1]\n[HKLM\\Software]\n\"c\"=dword:1\n";
    let registry = read(text.as_bytes());
    assert_eq!(registry.key(&KeyPath::root()).map(|root| root.keys().count()), Some(1));
    let file = RegFile::parse(text).expect("a text");
    let found = file.skipped_sections().iter().map(|p| (p.root.as_str(), p.line, p.sections));
    assert_eq!(found.collect::<Vec<_>>(), [("HKEY_CURRENT_USER", 2, 2), ("HKEY_USERS", 7, 1)]);
}

#[test]
fn keys_without_a_hive_yield_one_error() {
    // The output of `hivexregedit --export` without `--prefix`.
    let text = "Windows Registry Editor Version 5.00\n\n[\\ControlSet001\\Services]\n\n\
        [\\ControlSet001\\Services\\Wins]\n\"a\"=dword:00000001\n\n[\\ControlSet001\\Enum]\n";
    let errors = messages(text);
    assert_eq!(errors.len(), 1, "{errors:?}");
    assert!(errors[0].starts_with("line 3: ") && errors[0].contains("--prefix"), "{errors:?}");
    let errors = messages("REGEDIT4\n[SYSTEM\\a]\n[SYSTEM\\b]\n[SOFTWARE]\n");
    assert_eq!(errors.len(), 2, "one for each of them: {errors:?}");
}

#[test]
fn the_first_line_must_be_a_known_header() {
    let header = "the first line must be `REGEDIT4` or `Windows Registry Editor Version 5.00`";
    assert_eq!(messages(""), [format!("line 1: {header}, not ``")]);
    assert_eq!(messages("regedit4\nx"), [format!("line 1: {header}, not `regedit4`")]);
    assert_eq!(messages("REGEDIT4"), [""; 0]);
}

#[test]
fn exceeded_limits_are_errors() {
    let long = format!("REGEDIT4\n[HKLM\\{}]\n", "x".repeat(256));
    assert_eq!(messages(&long), ["line 2: a key name has 256 characters, but the maximum is 255"]);
    let long = format!("REGEDIT4\n[HKLM\\x]\n\"{}\"=-\n", "x".repeat(16_384));
    let message = "line 3: a value name has 16384 characters, but the maximum is 16383";
    assert_eq!(messages(&long), [message]);
    let long = format!("REGEDIT4\n[HKLM\\x]\n\"x\"=\"{}\"\n", "x".repeat(VALUE_DATA_MAX / 2));
    assert_eq!(messages(&long), ["line 3: a value has 1048578 bytes, but the maximum is 1048576"]);
    let many = "REGEDIT4".to_string() + &"\nx".repeat(REG_ERRORS_MAX + 100);
    let found = messages(&many);
    assert_eq!(found.len(), REG_ERRORS_MAX + 1);
    let last = "line 1002: more than 1000 errors; the rest of the file is not read";
    assert_eq!(found.last().map(String::as_str), Some(last));
    let many = "REGEDIT4".to_string() + &"\n".repeat(REG_LINES_MAX);
    assert_eq!(messages(&many), ["line 2000001: the file has more than 2000000 lines"]);
}

#[test]
fn an_import_signals_watches() {
    let mut registry = sample();
    let id = registry.watch(&path(APP), true, WatchFilter::VALUE).expect("watch");
    registry.import("REGEDIT4\n[HKLM\\Software\\App]\n\"x\"=dword:1").expect("import");
    assert_eq!(registry.take_signals(), [id]);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(winstorm_test_size::cases(1_000)))]

    #[test]
    fn any_text_is_taken_without_a_panic(
        text in "(\\[-?HKLM(\\\\[a-c]{0,2}){0,3}\\]?|@|\"[a\\\\\"]{0,3}\"?|=|-|dword:|hex(\\([0-9a-f]{0,3}\\))?:|[0-9a-f]{1,2}|,|\\\\|;|\n|[ -~ä]){0,40}",
        regedit4 in any::<bool>(),
    ) {
        let header = if regedit4 { RegDialect::Regedit4 } else { RegDialect::Version5 }.header();
        let text = format!("{header}\n[HKLM\\a]\n{text}");
        let mut registry = sample();
        match registry.import(&text) {
            Ok(()) => {
                let root = KeyPath::root();
                let text = registry.export(&root, RegDialect::Version5).expect("export");
                let mut again = Registry::new();
                again.import(&text).expect("what is written can be read");
                registry.set_security(&path(r"Software\App\Empty"), None).ok();
                prop_assert_eq!(registry.key(&root), again.key(&root));
            }
            Err(errors) => {
                prop_assert!(!errors.is_empty());
                prop_assert!(errors.is_sorted_by_key(|error| error.line));
                prop_assert_eq!(registry, sample());
            }
        }
    }

    #[test]
    fn any_file_has_a_text(bytes in proptest::collection::vec(any::<u8>(), 0..60)) {
        let _ = RegFile::parse(&reg_file_text(&bytes));
        let utf16 = [&[0xFF, 0xFE], &bytes[..]].concat();
        let _ = RegFile::parse(&reg_file_text(&utf16));
    }
}
