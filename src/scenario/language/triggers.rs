//! The keys of `when`, and the keys that select messages.

use crate::grammar::{Choice, Key, KeywordKind, Kind::*, Spec, key, spec};

/// The `when` key of faults and steps.
pub(super) const WHEN: Key = key(
    "when",
    Table(&TRIGGER),
    "A message, disk write or condition to wait for. The waiting begins at `at`. Default: the \
     entry does not wait.",
);

/// The type of the `nth` keys.
pub(crate) const POSITION: crate::grammar::Kind = Number(1, u32::MAX as u64);

static TRIGGER: Spec = Spec {
    choices: &[Choice {
        fixed: &[
            key("message", Table(&MESSAGES), "Waits until a host sends a matching message."),
            key("disk_write", Table(&WRITES), "Waits until a host starts a matching disk write."),
        ],
        ..Choice::among("what to wait for", KeywordKind::Condition)
    }],
    ..spec(
        "a trigger",
        &[
            key(
                "nth",
                POSITION,
                "The occurrence of the event to wait for, counted from the start of the waiting. \
                 Default: `1`.",
            ),
            key(
                "delay",
                Range,
                "The time between the event and the fault or step. Default: one nanosecond.",
            ),
        ],
    )
};

static MESSAGES: Spec = spec("a selection of messages", MESSAGE_KEYS);

/// The keys that select messages.
pub(crate) const MESSAGE_KEYS: &[Key] = &[
    key(
        "kind",
        Text,
        "The label with which traces show the message, such as `DHCPACK`, in any case. An unknown \
         kind is an error that lists the known ones. Default: all kinds.",
    ),
    key("from", Hosts, "The hosts that send the message. Default: all hosts."),
    key(
        "to",
        Hosts,
        "The hosts to which the message is addressed. A broadcast is addressed to no host. \
         Default: all messages, including broadcasts.",
    ),
];

static WRITES: Spec = spec(
    "a selection of disk writes",
    &[
        key(
            "kind",
            Text,
            "What is written, such as `WINS database`, in any case. An unknown kind is an error \
             that lists the known ones. Default: all kinds.",
        ),
        key(
            "on",
            Hosts,
            "The hosts that write, to their own disk or to a shared one. Default: all hosts.",
        ),
    ],
);
