//! A certificate request's contents, ordered and titled as in `kubectl describe`.

use super::{ADDRESS, DNS, EMAIL, Request, URI};
use crate::certificate::ip_address;
use x509_parser::oid_registry::{OID_X509_POSTAL_CODE, OID_X509_STREET_ADDRESS};
use x509_parser::prelude::{FromDer, X509Name};
use x509_parser::x509::AttributeTypeAndValue;

/// A title and at least one value.
pub(crate) type Part = (&'static str, Vec<String>);

impl Request {
    /// The subject, without its common name and serial number.
    #[must_use]
    pub fn subject_parts(&self) -> Vec<Part> {
        let Ok((_, subject)) = X509Name::from_der(&self.subject) else {
            return Vec::new();
        };
        fn texts<'a>(parts: impl Iterator<Item = &'a AttributeTypeAndValue<'a>>) -> Vec<String> {
            let texts = parts.filter_map(|part| part.as_str().ok());
            texts.map(str::to_owned).collect()
        }
        given(vec![
            ("Organization", texts(subject.iter_organization())),
            (
                "Organizational Unit",
                texts(subject.iter_organizational_unit()),
            ),
            ("Country", texts(subject.iter_country())),
            ("Locality", texts(subject.iter_locality())),
            ("Province", texts(subject.iter_state_or_province())),
            (
                "StreetAddress",
                texts(subject.iter_by_oid(&OID_X509_STREET_ADDRESS)),
            ),
            (
                "PostalCode",
                texts(subject.iter_by_oid(&OID_X509_POSTAL_CODE)),
            ),
        ])
    }

    /// The names and addresses besides the common name.
    #[must_use]
    pub fn alternative_names(&self) -> Vec<Part> {
        let of = |tag: u8| -> Vec<String> {
            let names = self.names.iter().filter(|(known, _)| *known == tag);
            names.map(|(_, bytes)| shown(tag, bytes)).collect()
        };
        given(vec![
            ("DNS Names", of(DNS)),
            ("Email Addresses", of(EMAIL)),
            ("URIs", of(URI)),
            ("IP Addresses", of(ADDRESS)),
        ])
    }
}

fn given(mut parts: Vec<Part>) -> Vec<Part> {
    parts.retain(|(_, values)| !values.is_empty());
    parts
}

fn shown(tag: u8, bytes: &[u8]) -> String {
    match ip_address(bytes).filter(|_| tag == ADDRESS) {
        Some(address) => address.to_string(),
        None => String::from_utf8_lossy(bytes).into_owned(),
    }
}
