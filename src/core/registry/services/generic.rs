//! The service controller's settings for each service, in
//! `System\CurrentControlSet\Services\<name>`.
//!
//! Checkpointing this key is a known pitfall: it contains `Start`, so a service that was disabled
//! while online can never start again (Q290651). Only its subkeys should be checkpointed.

use super::{Parameter, parameters};
use crate::value::Value;

/// The parent key of all service keys.
pub const SERVICES: &str = r"System\CurrentControlSet\Services";

/// A service's start type, stored in the `Start` value.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum StartType {
    /// 0: started by the boot loader.
    Boot,
    /// 1: started during kernel initialisation.
    System,
    /// 2: started once the host has booted.
    Automatic,
    /// 3: started on demand. Clustered services should use this type.
    Manual,
    /// 4: never started.
    Disabled,
}

impl StartType {
    /// Returns the number stored in the registry.
    pub fn number(self) -> u32 {
        self as u32
    }
}

impl Parameter for StartType {
    fn from_value(value: &Value) -> Result<StartType, &'static str> {
        use StartType::*;
        let all = [Boot, System, Automatic, Manual, Disabled];
        let known = all.into_iter().find(|start| Some(start.number()) == value.as_dword());
        known.ok_or("a REG_DWORD from 0 to 4")
    }
    fn to_value(&self) -> Value {
        Value::Dword(self.number())
    }
}

parameters! {
    /// The values in a service's own key.
    ServiceEntry {
        /// Controls whether and when the service is started.
        start: StartType = START "Start";
        /// The path of the service's executable.
        image_path: String = IMAGE_PATH "ImagePath";
        /// The name shown to users.
        display_name: String = DISPLAY_NAME "DisplayName";
        /// The account that the service runs under.
        object_name: String = OBJECT_NAME "ObjectName";
        /// The service type: 0x10 for its own process, 0x20 for a shared process.
        kind: u32 = KIND "Type";
        /// The reaction to a failed start: 0 does nothing, 1 shows a message, and 2 and 3 switch to
        /// another configuration.
        error_control: u32 = ERROR_CONTROL "ErrorControl";
        /// The services that must be running before this one starts.
        depend_on_service: Vec<String> = DEPEND_ON_SERVICE "DependOnService";
    }
}
