//! Tests of the keys and readers that `#[derive(Keys)]` generates.

use crate::document::{Item, Table, parse};
use crate::grammar::Kind;
use crate::{Keys, Spanned, Value};
use winstorm_base::SimDuration;

#[derive(Keys)]
#[keys(table = "a server")]
struct Server<'a> {
    /// The host that
    /// runs the server.
    ///
    /// This paragraph is for maintainers.
    #[key(required, kind = Ref("host"))]
    on: Option<&'a Item>,
    #[key(flatten)]
    timers: Timers<'a>,
    /// The pools.
    pools: Vec<Pool>,
    #[key(one_of = "what fails", keywords = Fault)]
    _fault: (),
}

#[derive(Keys)]
struct Timers<'a> {
    /// The interval.
    #[key(kind = Either(&[Keyword(&["never"]), Interval]), default = "64s")]
    poll: Spanned<'a, SimDuration>,
}

#[derive(Keys, PartialEq, Debug)]
#[keys(table = "a pool")]
struct Pool {
    /// The type.
    #[key(name = "type", range = 1..=9, default = 3)]
    number: u8,
    /// The size.
    #[key(kind = Size)]
    size: Option<u64>,
}

fn table(text: &str) -> Table {
    parse(text, &mut Default::default())
}

#[test]
fn fields_give_the_specification() {
    let [on, poll, pools] = Server::SPEC.keys else { panic!("the table has three keys") };
    assert_eq!((on.name, on.doc, on.required), ("on", "The host that runs the server.", true));
    assert_eq!((poll.doc, poll.required), ("The interval. Default: `64s`.", false));
    assert!(matches!(pools.kind, Kind::List(&Kind::Table(spec)) if std::ptr::eq(spec, Pool::SPEC)));
    assert!(matches!(Pool::KEYS[0].kind, Kind::Number(1, 9)));
    assert_eq!(Server::SPEC.choices[0].decides, "what fails");
    assert_eq!(Pool::NUMBER, "type");
}

#[test]
fn values_are_read_with_their_locations() {
    let table = table("poll = '2s'\non = 'a'\npools = [{ type = 5, size = '1KB' }, {}]");
    let server = Server::read(&table);
    assert_eq!(server.on.and_then(Item::text), Some("a"));
    assert_eq!(server.timers.poll.value, SimDuration::from_secs(2));
    assert_eq!(server.timers.poll.span().start, 7);
    assert_eq!(
        server.pools,
        [Pool { number: 5, size: Some(1024) }, Pool { number: 3, size: None }]
    );
}

#[test]
fn reading_goes_on_after_invalid_values() {
    let table = table("poll = '0s'\npools = [7, { type = 1000, size = 'big' }]");
    let server = Server::read(&table);
    assert!(server.on.is_none() && server.timers.poll.is_present());
    assert_eq!(server.timers.poll.value, SimDuration::from_secs(64));
    assert_eq!(server.pools, [Pool { number: 9, size: None }]);
}

#[test]
fn a_kind_must_fit_the_type_of_its_field() {
    fn fits<T: Value<'static>>(kind: Kind) -> bool {
        super::declaration::can_hold(&T::KIND, &kind)
    }
    assert!(fits::<u8>(Kind::Number(1, 255)) && !fits::<u8>(Kind::Number(1, 256)));
    assert!(fits::<u32>(Kind::Size) && !fits::<u16>(Kind::Size));
    assert!(fits::<bool>(Kind::Switch) && !fits::<bool>(Kind::Number(0, 1)));
    assert!(fits::<SimDuration>(Kind::Interval) && !fits::<SimDuration>(Kind::Size));
    assert!(fits::<Option<SimDuration>>(Kind::Duration));
    assert!(!fits::<Option<SimDuration>>(Kind::Switch));
}

#[test]
fn every_default_that_compiles_can_be_read() {
    fn check<T: for<'a> super::Value<'a>>(kind: Kind) {
        let mut texts = Vec::from(
            ["soon", "1979-12-28", "1980-01-01", "2100-12-28", "1999-02-29", "1999-13-01"]
                .map(String::from),
        );
        for number in ["", "0", "1", "100", "101", "36525", "36526", "99999999999999999999"] {
            texts.extend(
                ["", "ns", "ms", "d", "B", "GB", "%", "ppm"].map(|unit| format!("{number}{unit}")),
            );
        }
        texts.retain(|text| {
            super::declaration::accepts_default(&T::KIND, &kind, &format!("{text:?}"))
        });
        assert!(!texts.is_empty());
        for text in texts {
            let table = parse(&format!("key = {text:?}"), &mut Default::default());
            assert!(T::from_item(&table.entries[0].node, &kind).is_some(), "{text}");
        }
    }
    check::<SimDuration>(Kind::Duration);
    check::<SimDuration>(Kind::Interval);
    check::<SimDuration>(Kind::Either(&[Kind::Keyword(&["soon"]), Kind::Interval]));
    check::<winstorm_base::SimTime>(Kind::Time);
    check::<winstorm_base::Odds>(Kind::Odds);
    check::<i64>(Kind::Signed);
    check::<std::ops::RangeInclusive<i64>>(Kind::Drift);
    check::<u64>(Kind::Size);
    check::<u64>(Kind::Calendar);
}
