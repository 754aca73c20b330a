//! Labs, exams and grading, through the `kubedrill` command.

pub mod authoring;
pub mod backup_restore;
pub mod book;
pub mod connect;
pub mod custom_kinds;
pub mod exam;
pub mod faults;
pub mod hostile;
pub mod interrupts;
pub mod many;
pub mod mistakes;
pub mod preflight;
pub mod progress;
pub mod restarts;
pub mod standalone;
pub mod student_commands;
pub mod submissions;
