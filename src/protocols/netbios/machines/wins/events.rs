//! The entries that WINS writes to the event log, and their IDs in each version.
//!
//! The IDs were reassigned between 3.5 and 3.51, and some have several meanings (4137, 4141, 4142,
//! 4288, 4294).

use super::profile::WinsVersion;

/// Defines `WinsEvent` from a table with one event per line.
///
/// A line starts with the event's ID in version 3.5 and its ID in later versions, where `_` stands
/// for an ID that is not publicly documented. The variant name and the description follow. `never`
/// after the name marks an event that concerns a part of WINS that is not modelled.
macro_rules! events {
    (@number _) => { None };
    (@number $number:literal) => { Some($number) };
    (@written) => { true };
    (@written never) => { false };
    ($($(#[$more:meta])* ($old:tt, $new:tt) $name:ident $($never:ident)? : $message:literal;)*) => {
        /// A kind of WINS event log entry with a publicly documented event ID (Q123168-Q123171,
        /// RAIW 3.1.4).
        #[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
        pub enum WinsEvent {
            $(#[doc = concat!("Says: ", $message, ".")] $(#[$more])* $name,)*
        }

        impl WinsEvent {
            /// All events.
            pub const ALL: [WinsEvent; [$($message),*].len()] = [$(WinsEvent::$name),*];

            /// Returns whether this implementation ever writes the event.
            pub(crate) const fn is_modelled(self) -> bool {
                match self { $(Self::$name => events!(@written $($never)?),)* }
            }

            /// Returns the event's ID in NT 3.5, followed by its ID in later versions. An ID is
            /// `None` if it is not publicly documented.
            pub const fn numbers(self) -> (Option<u16>, Option<u16>) {
                match self { $(Self::$name => (events!(@number $old), events!(@number $new)),)* }
            }

            /// Returns the event's description, as a sentence without final punctuation.
            pub const fn message(self) -> &'static str {
                match self { $(Self::$name => $message,)* }
            }
        }
    };
}

events! {
    (4102, 4102) ConnectionAborted: "a remote WINS server aborted the connection";
    (4114, 4119) MalformedPacket: "a malformed name service packet was received";
    (4116, 4121) NoRecordsInRange: "a pull returned no records for the requested version range";
    (4117, _) ListFull: "the member list of a group is full";
    (4118, _) MultihomedListFull: "the address list of a multihomed name is full";
    (4119, 4124) NotificationRefused:
        "a push notification from a server that is not a partner was refused";
    (4120, 4125) NotificationAccepted: "a push notification from a partner was accepted";
    (4121, 4126) PullRefused: "a pull request from a server that is not a partner was refused";
    (4129, 4134) AskedToRaise:
        "the owner of a record was asked to increase the record's version ID";
    (4130, 4135) WasAskedToRaise never:
        "a partner asked this server to increase the version ID of a record";
    (4131, _) RaiseNotFound never: "the record whose version ID should be increased was not found";
    (4132, 4137) SameVersionOtherName: "two names have the same owner and version ID";
    (4134, 4139) ConfigurationChanged: "the configuration was changed";
    (4137, 4150) ExtinctionIntervalAdjusted: "the extinction interval was adjusted";
    (4138, 4151) ExtinctionTimeoutAdjusted: "the extinction timeout was adjusted";
    (4141, _) TooManyAddresses: "a registration contained more than 25 addresses";
    (4144, _) NotificationSkipped:
        "a partner was not notified because of too many recent communication failures";
    (_, 4141) RecordsPulled: "records were pulled from a partner";
    (_, 4142) ConsistencyChecked: "a consistency check has finished";
    (4140, 4153) NotVerified: "a replica could not be verified with its owner";
    (4142, 4155) StaticClash: "a replica conflicts with a static record";
    /// The ID is 4137 in 3.51 (Q149318).
    (_, 4143) OwnScavenged: "the records owned by this server were scavenged";
    (_, 4144) TombstonesScavenged: "tombstones of other owners were scavenged";
    /// Caused by the `ReplicationType` setting.
    (_, 4161) PartialReplication:
        "only some of the records are pulled from a partner (partial replication)";
    (_, 4162) PartialReplicationPush never:
        "only some of the records are sent to a partner (partial replication)";
    (_, 4163) CheckMaximumAdjusted:
        "the record limit for consistency checks was raised to its minimum";
    (_, 4164) TombstonesForced: "tombstones of other owners were forcibly deleted";
    (4145, 4165) ShuttingDown: "the WINS server is shutting down";
    /// Refers to the `SpTime` value.
    (4162, 4183) BadStartTime: "a replication start time is invalid";
    /// The message lacks the bits that identify it as a WINS message.
    (4196, _) NotWinsMessage: "a message on the replication port is not a WINS message";
    (4197, _) PortTaken never: "the port is in use by another program";
    (4203, 4224) DatabaseError: "a database error occurred";
    (4206, 4227) RangeEmpty: "a partner requested a version range that contains no records";
    (4230, 4251) PullFailed: "a pull failed after all retries";
    (4236, _) StrayChallengeAnswer: "a response matched no pending challenge and was discarded";
    (4237, _) OwnerTableInconsistent never: "the owner table is inconsistent with the records";
    (4239, 4260) GroupReplicaFailed: "a replica of a group could not be stored";
    /// A second variant of `GroupReplicaFailed`.
    (4240, 4261) ListReplicaFailed never: "a replica with a list of addresses could not be stored";
    (4241, 4262) UniqueReplicaFailed never: "a replica of a unique name could not be stored";
    (4247, 4268) BadReplica: "a replica was received in an invalid state";
    (4249, _) ReleaseTypeMismatch: "a release request did not match the type of the record";
    (4250, _) ReleaseAddressMismatch:
        "a release request came from an address that is not in the record";
    (4265, _) ConnectionLimit never: "the maximum number of connections is open";
    (4266, _) AcceptLimit never:
        "a connection from a partner was rejected because of the connection limit";
    (4267, 4288) OwnerRemoved: "an owner without records was removed from the owner table";
    (4268, 4289) NotOwnedHere never: "a record is not owned by this server";
    (4273, 4294) NoPermission never: "a user without permission tried to administer the server";
    (4274, 4295) CounterRaised:
        "the version counter was raised above the highest version ID known to partners";
    (4278, _) LmhostsNameSkipped: "a name in an LMHOSTS file was skipped";
    (4279, _) LmhostsAddressSkipped: "an address in an LMHOSTS file was skipped";
    /// This event is described in Q156204.
    (_, 4280) WrongOwnAddress: "the server cannot be reached at its own address";
    /// This event is described in Q155040.
    (4281, 4288) BackupFailed: "a backup of the database failed";
    (4285, _) MessageTooLong: "a message was too long, so its connection was closed";
    /// The ID is 4294 in 3.51.
    (4290, 4318) DatabaseDamaged never: "the database is missing or damaged";
    (_, 4312) StopHangs never: "a component of the service did not stop in time";
    (_, 4328) ScavengeStarted: "a scavenging pass has started";
    (_, 4329) ScavengeOwnProgress:
        "a scavenging pass has processed some of the records owned by this server";
    (_, 4330) ScavengeReplicaProgress: "a scavenging pass has processed some replicas";
    (_, 5001) RangeToScavenge: "the version range for a scavenging pass has been determined";
    (_, 5002) RangeScavenged: "a version range was scavenged";
}

impl WinsEvent {
    /// Returns the event's ID in `version`, or `None` if the ID is not publicly documented. Version
    /// 3.51 uses the same IDs as later versions, except for two events (Q149318, Q185815). Samba
    /// has no event IDs.
    pub const fn number(self, version: WinsVersion) -> Option<u16> {
        let (in_nt35, in_later) = self.numbers();
        match (version, self) {
            (WinsVersion::SambaAd | WinsVersion::Nmbd, _) => None,
            (WinsVersion::Nt35, _) => in_nt35,
            (WinsVersion::Nt351, WinsEvent::OwnScavenged) => Some(4137),
            (WinsVersion::Nt351, WinsEvent::DatabaseDamaged) => Some(4294),
            _ => in_later,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The expected event IDs, as pairs of the ID in version 3.5 and the ID in later versions. They
    /// were copied from the Knowledge Base articles and the administration protocol, independently
    /// of the code.
    const LISTED: &str = "4102-4102 4114-4119 4116-4121 4117-none 4118-none 4119-4124 4120-4125 \
                          4121-4126 4129-4134 4130-4135 4131-none 4132-4137 4134-4139 4137-4150 \
                          4138-4151 4141-none 4144-none none-4141 none-4142 4140-4153 4142-4155 \
                          none-4143 none-4144 none-4161 none-4162 none-4163 none-4164 4145-4165 \
                          4162-4183 4196-none 4197-none 4203-4224 4206-4227 4230-4251 4236-none \
                          4237-none 4239-4260 4240-4261 4241-4262 4247-4268 4249-none 4250-none \
                          4265-none 4266-none 4267-4288 4268-4289 4273-4294 4274-4295 4278-none \
                          4279-none none-4280 4281-4288 4285-none 4290-4318 none-4312 none-4328 \
                          none-4329 none-4330 none-5001 none-5002";

    // rule: event/*
    #[test]
    fn every_event_has_its_number_in_every_version() {
        use WinsVersion::*;
        let shown = |number: Option<u16>| number.map_or("none".to_string(), |n| n.to_string());
        let listed: Vec<&str> = LISTED.split_whitespace().collect();
        let ours: Vec<String> = WinsEvent::ALL
            .iter()
            .map(|event| format!("{}-{}", shown(event.number(Nt35)), shown(event.number(Nt40))))
            .collect();
        assert_eq!(ours, listed);
        // Every event rule must match one of the events. The rules file lists 4281 and 4288 on
        // separate lines.
        let rules = include_str!("../../../../../tests/wins_rules.txt");
        let ids = rules.lines().filter_map(|line| line.strip_prefix("event/"));
        for id in ids.filter_map(|rest| rest.split(' ').next()) {
            let apart = matches!(id, "none-4288" | "4281-none");
            assert!(apart || listed.contains(&id), "event/{id} is not logged");
        }
        for event in WinsEvent::ALL {
            for later in [W2k, W2k3] {
                assert_eq!(event.number(later), event.number(Nt40), "{event:?}");
            }
        }
        assert_eq!(WinsEvent::OwnScavenged.number(Nt351), Some(4137));
        assert_eq!(WinsEvent::DatabaseDamaged.number(Nt351), Some(4294));
        assert_eq!(WinsEvent::CounterRaised.number(Nt351), Some(4295));
    }
}
