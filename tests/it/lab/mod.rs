//! A few journeys through the `kubedrill` command: a lab, drills, an exam, a class and the desk.

mod cheats;
mod class;
mod course;
mod desk;
mod mistakes;
mod playground;
mod solution;
