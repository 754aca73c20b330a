//! Labs, exams and grading, through the `kubedrill` command.

mod authoring;
mod backup_restore;
mod book;
mod cheats;
mod class;
mod connect;
mod custom_kinds;
mod exam;
mod faults;
mod fields;
mod hostile;
mod interrupts;
mod job;
mod many;
mod mistakes;
mod mutation;
mod pipelines;
mod preflight;
mod progress;
mod restarts;
mod solution;
mod standalone;
mod statuses;
mod student_commands;
mod submissions;
mod templates;
