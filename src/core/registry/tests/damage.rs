//! Tests with corrupt bytes, which must yield an error, or a partial tree if checks are disabled,
//! but never a panic.

use super::*;
use proptest::prelude::*;

fn saved() -> Vec<u8> {
    sample().save(&path(APP), CLUSTER).expect("save")
}

const UNCHECKED: RestoreOptions<'static> = RestoreOptions { checks: Checks::None, ..CHECKED };

/// Restores over existing content, and checks that a failed restore leaves that content unchanged.
fn restore(bytes: &[u8], how: &RestoreOptions) -> Result<(LoadOutcome, Registry), RegistryError> {
    let mut registry = Registry::with_hives();
    set_x(&mut registry, r"Software\App\Old", 1);
    let before = registry.clone();
    let outcome = registry.restore(&path(APP), bytes, how);
    let outcome = outcome.inspect_err(|_| assert_eq!(registry, before))?;
    Ok((outcome, registry))
}

fn error(bytes: &[u8]) -> ImageError {
    match restore(bytes, &CHECKED) {
        Err(RegistryError::Image(error)) => error,
        other => panic!("{other:?}"),
    }
}

#[test]
fn kinds_of_corruption_are_distinguished() {
    let whole = saved();
    let length = whole.len();
    assert_eq!(error(b"regf"), ImageError::Foreign);
    assert_eq!(error(&[0; 100]), ImageError::Foreign);
    assert_eq!(error(b""), ImageError::Cut { expected: 24, actual: 0 });
    assert_eq!(error(&whole[..23]), ImageError::Cut { expected: 24, actual: 23 });
    let cut = ImageError::Cut { expected: length, actual: length - 1 };
    assert_eq!(error(&whole[..length - 1]), cut);
    let long = [&whole[..], &[0]].concat();
    let trailing = ImageError::Trailing { expected: length, actual: length + 1 };
    assert_eq!(error(&long), trailing);
    let mut later = whole.clone();
    later[4] = 2;
    assert_eq!(error(&later), ImageError::Version(2));
    let mut flipped = whole.clone();
    flipped[length / 2] ^= 1;
    assert!(matches!(error(&flipped), ImageError::Checksum { .. }));
}

#[test]
fn every_flipped_bit_and_every_cut_is_seen() {
    let whole = saved();
    for at in 0..whole.len() {
        for bit in 0..8 {
            let mut damaged = whole.clone();
            damaged[at] ^= 1 << bit;
            error(&damaged);
        }
        error(&whole[..at]);
    }
}

#[test]
fn without_checks_a_cut_file_gives_what_came_before_the_cut() {
    let whole = saved();
    let full = sample();
    let key = full.key(&path(APP)).expect("the key");
    let mut sizes = Vec::new();
    for cut in 24..whole.len() {
        let (restored, registry) = restore(&whole[..cut], &UNCHECKED).expect("restored");
        assert!(!restored.complete);
        let torn = registry.key(&path(APP)).expect("the key");
        assert!(!registry.exists(&path(r"Software\App\Old")));
        // Every value that survived matches the saved one.
        let values = torn.values().filter(|(name, value)| key.value(name) == Some(value)).count();
        assert_eq!(values, torn.values().count());
        sizes.push(torn.values().count() + torn.count());
    }
    assert!(sizes.is_sorted());
    assert_eq!(sizes[0], 1);
    assert_eq!(sizes[sizes.len() - 1], key.values().count() + key.count());
    let (restored, registry) = restore(&whole, &UNCHECKED).expect("restored");
    assert!(restored.complete);
    assert_eq!(registry.digest(&path(APP)), full.digest(&path(APP)));
}

#[test]
fn without_checks_a_torn_file_gives_a_mixture() {
    // Simulate a torn write over an older state of the key: the first half is new, the second half
    // old.
    let state = |text: &str| {
        let mut registry = Registry::new();
        for name in ["a", "b", "c", "d"] {
            registry.set(&path(APP), name, Value::sz(text)).expect("set");
        }
        registry.save(&path(APP), CLUSTER).expect("save")
    };
    let (new, old) = (state("new"), state("old"));
    let middle = new.len() / 2;
    let torn = [&new[..middle], &old[middle..]].concat();
    assert!(matches!(error(&torn), ImageError::Checksum { .. }));
    let (restored, registry) = restore(&torn, &UNCHECKED).expect("restored");
    assert!(restored.complete);
    assert_eq!(registry.get(&path(APP), "a").and_then(Value::as_text), Some("new"));
    assert_eq!(registry.get(&path(APP), "d").and_then(Value::as_text), Some("old"));
}

#[test]
fn a_hive_is_checked_as_a_saved_key_is() {
    let whole = sample().save(&path("Software"), CLUSTER).expect("save");
    let mut registry = Registry::with_hives();
    let hive = registry.hive("Software").expect("mounted");
    set_x(&mut registry, "Software", 1);
    let before = registry.clone();
    for bytes in [&whole[..whole.len() - 1], b"", b"something else"] {
        assert!(matches!(registry.load(hive, bytes, Checks::All), Err(RegistryError::Image(_))));
        assert_eq!(registry, before);
    }
    let loaded = registry.load(hive, &whole[..whole.len() - 1], Checks::None);
    assert_eq!(loaded, Ok(LoadOutcome { complete: false }));
    assert!(registry.exists(&path(APP)));
}

/// Writes the correct length and checksum into the header of `bytes`.
fn sealed(mut bytes: Vec<u8>) -> Vec<u8> {
    let length = bytes.len() as u32;
    bytes[8..12].copy_from_slice(&length.to_le_bytes());
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(&bytes[..12]);
    hasher.update(&bytes[16..]);
    bytes[12..16].copy_from_slice(&hasher.finalize().to_le_bytes());
    bytes
}

/// Builds an image from a header without flags and `records`, with the correct length and checksum.
fn forged(records: &[&[u8]]) -> Vec<u8> {
    sealed([&saved()[..24], &records.concat()[..]].concat())
}

#[test]
fn bytes_with_the_right_checksum_must_keep_the_rules_too() {
    const ROOT: &[u8] = b"K\0\0\x01\0A";
    const ONE: &[u8] = b"E\x01\0\0\0";
    const VALUE: &[u8] = b"V\x03\0\0\0\x01\0x\0\0\0\0";
    assert!(restore(&forged(&[ROOT, VALUE, ONE]), &CHECKED).is_ok());
    let cases: [(&[&[u8]], &str); 18] = [
        (&[], "a record that extends past the end of the data"),
        (&[b"x"], "unknown record type"),
        (&[b"E\0\0\0\0"], "wrong key count"),
        (&[ROOT, b"E\x02\0\0\0"], "wrong key count"),
        (&[ROOT, ONE, b"x"], "data after the end record"),
        (&[ROOT, ROOT], "invalid key depth"),
        (&[b"K\x01\0\x01\0A"], "invalid key depth"),
        (&[ROOT, b"K\x02\0\x01\0A"], "invalid key depth"),
        (&[b"K\0\0\0\0"], "invalid key name"),
        (&[b"K\0\0\x01\0\\"], "invalid key name"),
        (&[b"K\0\0\x01\0\xFF"], "name is not valid UTF-8"),
        (&[VALUE], "value without a key"),
        (&[ROOT, VALUE, VALUE], "values out of order"),
        (&[ROOT, b"K\x01\0\x01\0b", b"K\x01\0\x01\0B"], "keys out of order"),
        (&[ROOT, VALUE, b"S\0\0"], "security descriptor without a key"),
        (&[ROOT, b"S\x01\0\x08\x01\0A"], "unknown rights"),
        (&[ROOT, b"S\x02\0\x01\x01\0A\x01\x01\0a"], "accounts out of order"),
        (&[ROOT, b"V\x03\0\0\0\x01\0x\xFF\xFF\xFF\xFF"], "value too long"),
    ];
    for (records, expected) in cases {
        match error(&forged(records)) {
            ImageError::Record { why, .. } => assert_eq!(why, expected),
            other => panic!("{expected}: {other:?}"),
        }
    }
    let mut flags = saved();
    flags[6] = 2;
    let flags = error(&sealed(flags));
    assert_eq!(flags, ImageError::Record { offset: 6, why: "unknown flags" });
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(winstorm_test_size::cases(2_000)))]

    /// Checks that if a file is restored without error, saving the restored tree reproduces the
    /// file.
    #[test]
    fn accepted_bytes_are_canonical(
        changes in proptest::collection::vec((24usize..2_000, 0u8..=255), 0..4),
    ) {
        let mut bytes = saved();
        for (at, byte) in changes {
            let at = at % bytes.len();
            bytes[at.max(24)] = byte;
        }
        let bytes = sealed(bytes);
        if let Ok((_, registry)) = restore(&bytes, &CHECKED) {
            let everybody = Caller { process: "x", account: "x" };
            if let Ok(saved) = registry.save(&path(APP), everybody) {
                // The saved key's own name is not preserved.
                prop_assert_eq!(&saved[24..29], &bytes[24..29]);
                prop_assert_eq!(&saved[32..], &bytes[32..]);
            }
        }
    }

    #[test]
    fn any_bytes_are_taken_without_a_panic(
        start in 0usize..400,
        bytes in proptest::collection::vec(0u8..=255, 0..100),
        length in 0usize..2_000,
    ) {
        let mut damaged = saved();
        damaged.truncate(length);
        let start = start.min(damaged.len());
        let end = (start + bytes.len()).min(damaged.len());
        damaged.splice(start..end, bytes.iter().copied());
        let _ = restore(&damaged, &CHECKED);
        if let Ok((_, registry)) = restore(&damaged, &UNCHECKED) {
            // A partial tree can be saved and restored like any other.
            let everybody = Caller { process: "x", account: EVERYONE };
            if let Ok(again) = registry.save(&path(APP), everybody) {
                prop_assert!(restore(&again, &CHECKED).is_ok());
            }
        }
        let _ = restore(&bytes, &UNCHECKED);
    }
}
