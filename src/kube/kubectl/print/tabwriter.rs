//! The column layouts of kubectl's output.

use go::tabwriter::Layout;

/// Tables of `get` (`printers.GetNewTabWriter`).
pub(crate) const TABLE: Layout = Layout::spaces(6, 3);
/// Lines of `describe`.
pub(crate) const DESCRIBE: Layout = Layout::spaces(0, 2);
/// Lists of `rollout history`, `config get-contexts` and `api-resources`.
pub(crate) const LIST: Layout = Layout::spaces(6, 3);
