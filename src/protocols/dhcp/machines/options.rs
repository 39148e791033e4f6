//! An ordered list of DHCP options (RFC 2132), for messages and configurations, with raw and typed
//! accessors.

use dhcproto::v4::OptionCode;
use std::net::Ipv4Addr;
use thiserror::Error;

/// An error from decoding DHCP options.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub enum OptionError {
    /// The option with this code extends past the end of its field.
    #[error("option {0} is truncated")]
    CutOff(u8),
    /// The end option, 255, is missing (RFC 2131 4.1).
    #[error("the end option is missing")]
    NoEnd,
    /// An option has an invalid length.
    #[error("option {code} has an invalid length of {length} bytes")]
    Length {
        /// The option code.
        code: u8,
        /// The length of the value, in bytes.
        length: usize,
    },
    /// The option with this code has an invalid value.
    #[error("option {0} has an invalid value")]
    Value(u8),
}

/// An ordered list of options in which each code occurs at most once.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Options {
    /// The entries, concatenated. Each is a code, a two-byte length and the value.
    bytes: Vec<u8>,
}

/// The maximum length of a client identifier in bytes: the capacity of a single option.
pub(super) const CLIENT_ID_MAX: usize = 255;

/// The number of bytes before each value in an `Options` list: one for the option code and two for
/// the length.
const HEAD: usize = 3;

impl Options {
    /// The empty list.
    pub(super) const NONE: Options = Options { bytes: Vec::new() };

    /// Creates an empty list with room for the options of a typical message.
    pub(super) fn for_message() -> Options {
        Options { bytes: Vec::with_capacity(120) }
    }

    /// Returns `true` if the list has no options.
    pub fn is_empty(&self) -> bool {
        self.bytes.is_empty()
    }

    /// Returns the options and their values, in order.
    pub fn iter(&self) -> impl Iterator<Item = (OptionCode, &[u8])> {
        self.entries().map(|(code, start, end)| (code.into(), &self.bytes[start + HEAD..end]))
    }

    /// Returns the raw value of an option, if present.
    pub fn get(&self, code: OptionCode) -> Option<&[u8]> {
        self.find_entry(code.into()).map(|(start, end)| &self.bytes[start + HEAD..end])
    }

    /// Sets an option. An existing option keeps its position; a new one is appended.
    pub fn set(&mut self, code: OptionCode, value: &[u8]) -> &mut Options {
        let code = code.into();
        match self.find_entry(code) {
            Some((start, end)) => {
                let following = self.bytes.split_off(end);
                self.bytes.truncate(start);
                self.append(code, value);
                self.bytes.extend(following);
            }
            None => self.append(code, value),
        }
        self
    }

    /// Removes an option, if present.
    pub fn remove(&mut self, code: OptionCode) {
        if let Some((start, end)) = self.find_entry(code.into()) {
            self.bytes.drain(start..end);
        }
    }

    /// Sets an option to a single address.
    pub fn set_address(&mut self, code: OptionCode, address: Ipv4Addr) -> &mut Options {
        self.set(code, &address.octets())
    }

    /// Sets an option to a list of addresses.
    pub fn set_addresses(&mut self, code: OptionCode, addresses: &[Ipv4Addr]) -> &mut Options {
        let bytes: Vec<u8> = addresses.iter().flat_map(|address| address.octets()).collect();
        self.set(code, &bytes)
    }

    /// Sets an option to a 32-bit number, such as a time in seconds.
    pub(crate) fn set_number(&mut self, code: OptionCode, number: u32) -> &mut Options {
        self.set(code, &number.to_be_bytes())
    }

    /// Returns an option as a single address, or `None` if it is absent or has another length.
    pub fn address(&self, code: OptionCode) -> Option<Ipv4Addr> {
        get_address(self.get(code)?)
    }

    /// Returns an option as a list of addresses, which is empty if the option is absent.
    pub fn addresses(&self, code: OptionCode) -> impl Iterator<Item = Ipv4Addr> {
        self.get(code).unwrap_or_default().as_chunks().0.iter().copied().map(Ipv4Addr::from_octets)
    }

    /// Returns an option as a 32-bit number, or `None` if it is absent or has another length.
    pub fn number(&self, code: OptionCode) -> Option<u32> {
        self.get(code)?.try_into().ok().map(u32::from_be_bytes)
    }

    /// Returns an option as a single byte, or `None` if it is absent or has another length.
    pub fn byte(&self, code: OptionCode) -> Option<u8> {
        <[u8; 1]>::try_from(self.get(code)?).ok().map(|[byte]| byte)
    }

    /// Returns a text option without the trailing zeros that some senders add (RFC 2132 section 2).
    pub fn text(&self, code: OptionCode) -> Option<&[u8]> {
        let text = self.get(code)?;
        let end = text.iter().rposition(|&byte| byte != 0).map_or(0, |last| last + 1);
        Some(&text[..end])
    }

    /// Sets Microsoft's vendor option 1, which enables or disables NetBIOS (MS-DHCPE 2.2.2.1).
    /// Windows 2000 and later request it.
    pub(crate) fn set_netbios(&mut self, on: bool) -> &mut Options {
        self.set(OptionCode::VendorExtensions, &[1, 4, 0, 0, 0, if on { 0 } else { 2 }])
    }

    /// Returns `true` if Microsoft's vendor option 1 disables NetBIOS.
    pub(crate) fn switches_netbios_off(&self) -> bool {
        let mut inner = Options::default();
        // Vendor options need no end option (RFC 2132 8.4), so use whatever could be read.
        let _ = inner.read(self.get(OptionCode::VendorExtensions).unwrap_or_default());
        inner.number(1.into()) == Some(2)
    }

    /// Decodes the options in several fields as one list, concatenating split options (RFC 3396).
    pub(super) fn decode(fields: &[&[u8]]) -> Result<Options, OptionError> {
        let mut options = Options::for_message();
        for field in fields {
            options.read(field)?;
        }
        for (code, value) in options.iter() {
            if !length_fits(code, value.len()) {
                return Err(OptionError::Length { code: code.into(), length: value.len() });
            }
        }
        Ok(options)
    }

    fn read(&mut self, mut rest: &[u8]) -> Result<(), OptionError> {
        loop {
            let code = *rest.split_off_first().ok_or(OptionError::NoEnd)?;
            match OptionCode::from(code) {
                OptionCode::Pad => {}
                OptionCode::End => return Ok(()),
                option => {
                    let cut_off = OptionError::CutOff(code);
                    let length = usize::from(*rest.split_off_first().ok_or(cut_off)?);
                    let value = rest.split_off(..length).ok_or(cut_off)?;
                    match self.get(option) {
                        None => self.append(code, value),
                        Some(before) => _ = self.set(option, &[before, value].concat()),
                    }
                }
            }
        }
    }

    /// Writes as many options as fit into `room` bytes. Returns the number that did not fit.
    pub(super) fn encode(&self, mut room: usize, out: &mut Vec<u8>) -> usize {
        let mut left_out = 0;
        for (code, start, end) in self.entries() {
            let value = &self.bytes[start + HEAD..end];
            let pieces = value.len().div_ceil(usize::from(u8::MAX)).max(1);
            let length = value.len() + 2 * pieces;
            if length > room {
                left_out += 1;
                continue;
            }
            room -= length;
            // RFC 3396: a long value is split. An empty value still takes one piece.
            for piece in value.chunks(u8::MAX.into()).chain(value.is_empty().then_some(value)) {
                out.extend_from_slice(&[code, piece.len() as u8]);
                out.extend_from_slice(piece);
            }
        }
        left_out
    }

    /// Appends an option that the list does not contain.
    fn append(&mut self, code: u8, value: &[u8]) {
        // No real value comes close to the limit of the two-byte length.
        let value = &value[..value.len().min(usize::from(u16::MAX))];
        let [high, low] = (value.len() as u16).to_be_bytes();
        self.bytes.extend_from_slice(&[code, high, low]);
        self.bytes.extend_from_slice(value);
    }

    fn find_entry(&self, code: u8) -> Option<(usize, usize)> {
        let place = self.entries().find(|place| place.0 == code);
        place.map(|(_, start, end)| (start, end))
    }

    /// Returns the code, start offset and end offset of every entry.
    fn entries(&self) -> impl Iterator<Item = (u8, usize, usize)> {
        let mut start = 0;
        std::iter::from_fn(move || {
            let head = self.bytes.get(start..start + HEAD)?;
            let end = start + HEAD + usize::from(u16::from_be_bytes([head[1], head[2]]));
            let place = (head[0], start, end);
            start = end;
            Some(place)
        })
    }
}

/// Returns `bytes` as an address, or `None` unless it is four bytes long.
fn get_address(bytes: &[u8]) -> Option<Ipv4Addr> {
    <[u8; 4]>::try_from(bytes).ok().map(Ipv4Addr::from)
}

/// Returns `true` if `length` is valid for the option (RFC 2132). Options that this crate does not
/// interpret may have any length.
pub(super) fn length_fits(code: OptionCode, length: usize) -> bool {
    use OptionCode as Code;
    match code {
        Code::SubnetMask | Code::RequestedIpAddress | Code::ServerIdentifier => length == 4,
        Code::AddressLeaseTime | Code::Renewal | Code::Rebinding => length == 4,
        Code::Router | Code::DomainNameServer | Code::NetBiosNameServers => {
            length > 0 && length.is_multiple_of(4)
        }
        Code::MessageType | Code::OptionOverload | Code::NetBiosNodeType => length == 1,
        Code::MaxMessageSize => length == 2,
        // A type byte is followed by the identifier (RFC 2132 9.14). The upper limit protects the
        // server's memory.
        Code::ClientIdentifier => (2..=CLIENT_ID_MAX).contains(&length),
        _ => true,
    }
}
