//! The dialects of FEEL and DMN.

/// The dialect, which decides how expressions are evaluated where Zeebe and the standard differ;
/// `docs/reference/dmn.md` lists the differences.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Dialect {
    /// Zeebe's dialect: a process or decision has the same result as there.
    #[default]
    Zeebe,
    /// The OMG standard, as in the conformance tests of DMN.
    Standard,
}
