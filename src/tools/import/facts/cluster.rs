//! The facts about a failover cluster: the objects that the `Get-Cluster*` commands return.
//!
//! Only the properties named here are kept. Everything else in an export, such as the key of a cloud
//! witness, is dropped while the file is parsed, and so cannot reach any output.

use super::Citation;
use std::net::Ipv4Addr;
use winstorm_base::Prefix;

/// The mark with which PowerShell ends a value that does not fit its column.
pub(crate) const CUT_MARK: &str = "...";

/// The output of one command.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ClusterListing {
    /// The kind of all objects.
    pub kind: ObjectKind,
    /// The objects in the order of the output. Never empty.
    pub objects: Vec<ClusterObject>,
}

/// The kinds of objects in a cluster.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum ObjectKind {
    Cluster,
    Node,
    Group,
    Resource,
    /// An object of `Get-ClusterOwnerNode`, whose output is the same for groups and resources.
    GroupOrResource,
    Network,
    Interface,
    FaultDomain,
    SharedVolume,
    /// A replica, under the name of its host. All replicas in a listing are of one availability group.
    Replica,
}

/// An object, with those of its properties that a listing shows.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ClusterObject {
    /// The line at which the object begins.
    pub at: Citation,
    /// The name, which is empty for an interface and for a cluster whose listing lacks it.
    pub name: ObjectName,
    pub facts: Vec<PropertyFact>,
}

/// A name as a listing shows it. A name that was cut off contains `...`.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ObjectName(pub String);

/// The value of one property of an object.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PropertyFact {
    pub at: Citation,
    pub property: Property,
    pub value: PropertyValue,
}

macro_rules! properties {
    ($($name:ident)*) => {
        /// The properties and parameters that are imported, under Microsoft's names.
        #[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
        pub enum Property { $($name,)* }

        impl Property {
            /// Returns the name that PowerShell prints.
            pub fn name(self) -> &'static str {
                match self { $(Property::$name => stringify!($name),)* }
            }
        }
    };
}

properties! {
    // Of several kinds of objects.
    Cluster State OwnerNode OwnerNodes Address Network
    // Of the cluster.
    Domain ClusterFunctionalLevel SameSubnetDelay SameSubnetThreshold CrossSubnetDelay
    CrossSubnetThreshold CrossSiteDelay CrossSiteThreshold PlumbAllCrossSubnetRoutes ClusSvcHangTimeout
    RequestReplyTimeout QuarantineThreshold QuarantineDuration DrainOnShutdown DynamicQuorum
    LowerQuorumPriorityNodeId QuorumArbitrationTimeMax WitnessRestartInterval WitnessDynamicWeight
    PreferredSite FixQuorum S2DEnabled QuorumResource QuorumType
    // Of a node.
    Id NodeWeight DynamicWeight BuildNumber FaultDomain
    // Of a group.
    GroupType FailoverThreshold FailoverPeriod AutoFailbackType FailbackWindowStart FailbackWindowEnd
    // Of a resource. `Checkpoint` stands for a row of `Get-ClusterCheckpoint`.
    ResourceType OwnerGroup RestartAction RestartThreshold RestartPeriod RestartDelay RetryPeriodOnFailure
    PendingTimeout LooksAlivePollInterval IsAlivePollInterval SeparateMonitor DependencyExpression Checkpoint
    // The parameters of a resource.
    SubnetMask EnableNetBIOS ProbePort DnsName HostRecordTTL RegisterAllProvidersIP SharePath
    ArbitrationDelay LeaseTimeout HealthCheckTimeout
    // Of a network, an interface and a fault domain.
    Role AddressMask Node Type ParentName ChildrenNames
    // Of a replica, which may also have an `OwnerGroup` and a `Role`.
    AvailabilityMode FailoverMode SessionTimeout RequiredSynchronizedSecondariesToCommit
}

/// The value of a property.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum PropertyValue {
    /// A number in the property's own unit. A flag is 0 or 1, and a mask is its number of bits.
    Number(u32),
    Address(Ipv4Addr),
    /// Any number of names. A property that holds one name has none if it is blank.
    Names(Vec<ObjectName>),
    /// The resources that a resource needs: one from each inner list.
    Dependencies(Vec<Vec<ObjectName>>),
    Keyword(Keyword),
}

/// The words that PowerShell prints for states and types. Windows does not translate them.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Keyword {
    /// A node, network or interface is up, or a group or resource is online.
    Working,
    Offline,
    /// A node is paused, or a group is partly online.
    Limited,
    /// Any other state, such as down, failed or pending.
    NotWorking,

    /// The quorum type that recent versions show with any witness, and with none.
    Majority,
    NodeMajority,
    NodeAndDiskMajority,
    NodeAndFileShareMajority,
    DiskOnly,

    /// The type of the cluster's own group.
    CoreGroup,
    Site,
    /// Any other type of group or fault domain.
    OtherType,

    // The modes and the role of a replica.
    Synchronous,
    Asynchronous,
    Automatic,
    Manual,
    Primary,

    Resource(ResourceType),
}

/// The types of resources that the import knows. Any other type is kept by name.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ResourceType {
    IpAddress,
    Ipv6Address,
    NetworkName,
    DistributedNetworkName,
    PhysicalDisk,
    StoragePool,
    FileShareWitness,
    CloudWitness,
    AvailabilityGroup,
    SqlServer,
    SqlServerAgent,
    FileServer,
    ScaleOutFileServer,
    /// A generic service, application or script.
    Generic,
    VirtualMachine,
    /// A resource that only serves the management of the cluster.
    Management,
}

impl Property {
    /// Returns the kind of the objects whose names the property holds, if it holds any.
    pub(crate) fn refers_to(self) -> Option<ObjectKind> {
        use Property::*;
        match self {
            Cluster => Some(ObjectKind::Cluster),
            OwnerNode | OwnerNodes | Node => Some(ObjectKind::Node),
            OwnerGroup => Some(ObjectKind::Group),
            QuorumResource | DependencyExpression => Some(ObjectKind::Resource),
            Network => Some(ObjectKind::Network),
            PreferredSite | FaultDomain | ParentName | ChildrenNames => {
                Some(ObjectKind::FaultDomain)
            }
            _ => None,
        }
    }
}

impl ObjectName {
    /// Returns the form in which names are compared. Windows ignores case, and a wrapped line does not
    /// show whether it broke at a space.
    pub(crate) fn key(&self) -> String {
        self.0.to_lowercase().replace(char::is_whitespace, "")
    }

    pub(crate) fn is_cut(&self) -> bool {
        self.0.contains(CUT_MARK)
    }
}

impl ClusterObject {
    pub(crate) fn value(&self, property: Property) -> Option<&PropertyValue> {
        self.facts.iter().find(|fact| fact.property == property).map(|fact| &fact.value)
    }

    pub(crate) fn number(&self, property: Property) -> Option<u32> {
        match self.value(property)? {
            PropertyValue::Number(number) => Some(*number),
            _ => None,
        }
    }

    pub(crate) fn keyword(&self, property: Property) -> Option<Keyword> {
        match self.value(property)? {
            PropertyValue::Keyword(keyword) => Some(*keyword),
            _ => None,
        }
    }

    /// Returns the names in `property`, or none if it is blank or unknown.
    pub(crate) fn names(&self, property: Property) -> &[ObjectName] {
        match self.value(property) {
            Some(PropertyValue::Names(names)) => names,
            _ => &[],
        }
    }

    pub(crate) fn name_in(&self, property: Property) -> Option<&ObjectName> {
        self.names(property).first()
    }

    pub(crate) fn address(&self) -> Option<Ipv4Addr> {
        match self.value(Property::Address)? {
            PropertyValue::Address(address) => Some(*address),
            _ => None,
        }
    }

    /// Returns the subnet of a network.
    pub(crate) fn subnet(&self) -> Option<Prefix> {
        Prefix::new(self.address()?, self.number(Property::AddressMask)? as u8)
    }

    pub(crate) fn dependencies(&self) -> Option<&[Vec<ObjectName>]> {
        match self.value(Property::DependencyExpression)? {
            PropertyValue::Dependencies(dependencies) => Some(dependencies),
            _ => None,
        }
    }

    /// Returns the type of a resource, or `None` if it is not shown or not known to the import.
    pub(crate) fn resource_type(&self) -> Option<ResourceType> {
        match self.keyword(Property::ResourceType)? {
            Keyword::Resource(resource_type) => Some(resource_type),
            _ => None,
        }
    }

    pub(crate) fn state(&self) -> Option<Keyword> {
        self.keyword(Property::State)
    }
}
