//! This terminal as the front end of a lab: it shows the tasks, and runs the learner's shell.

use std::{process::Child, thread, time::Duration};

use engine::{
    Error, OnEvent, RunningLab,
    course::view::LabView,
    run::{
        control::{LabControl, StopReason},
        interactive::{Activity, Frontend},
        reboot,
    },
};

use crate::{
    events::{print_event, with_progress},
    interrupt,
    page::Page,
    render::LabScreen,
};

pub(crate) struct Terminal;

impl Frontend for Terminal {
    fn interact(&self, lab: &RunningLab, control: &LabControl) -> Result<StopReason, Error> {
        greet(lab)?;
        interrupt::with_shell(|| run_shell(lab, control))
    }

    fn during<T>(&self, activity: Activity, work: impl FnOnce(OnEvent<'_>) -> T) -> T {
        match activity {
            Activity::Checking => with_progress("checking", work),
            Activity::Resetting => {
                interrupt::restore_screen();
                with_progress("starting", work)
            }
            Activity::Deleting => {
                interrupt::restore_screen();
                // The cursor is still on the prompt's line.
                eprintln!("\nThis lab was stopped from another terminal.");
                work(&print_event)
            }
        }
    }
}

fn greet(running_lab: &RunningLab) -> Result<(), Error> {
    if running_lab.lab.is_playground() {
        let text = format!(
            "Ready after {:.2} s. You are root on {}. `ssh NAME` leads to another machine, and \
             `exit` switches them all off and keeps your work.",
            running_lab.took.as_secs_f64(),
            running_lab.sandbox.nodes().join(", ")
        );
        eprintln!("{}\n", Page::for_stderr().wrap_hanging("", "", &text));
        return Ok(());
    }
    eprintln!(
        "Ready after {:.2} s. You are root on {}. Seed {}.\n",
        running_lab.took.as_secs_f64(),
        running_lab.lab.home_node(),
        running_lab.lab.seed
    );
    let asked = LabScreen {
        lab: &LabView::new(&running_lab.lab),
        progress: running_lab.progress()?,
        page: Page::for_stdout(),
    };
    print!("{}", asked.opening_screen());
    Ok(())
}

/// Runs the learner's shell, and another one after each reboot of its node.
fn run_shell(running_lab: &RunningLab, control: &LabControl) -> Result<StopReason, Error> {
    let node = running_lab.lab.home_node();
    loop {
        let boots = reboot::boots(&running_lab.sandbox)?;
        let shell = running_lab.sandbox.shell(node)?.spawn();
        let shell = shell.map_err(Error::io("open a shell on", node))?;
        wait(shell, control, running_lab)?;
        if let Some(reason) = control.stop_reason() {
            return Ok(reason);
        }
        if !reboot::reopens(running_lab, &boots, &print_event)? {
            reboot::settle(running_lab, &boots, &print_event)?;
            return Ok(control.stop_reason().unwrap_or(StopReason::Leave));
        }
    }
}

/// Waits for the shell to exit, or ends it when a lab command asks for that. An interactive shell
/// ignores SIGTERM, but stopping its node ends it and restores the terminal.
fn wait(mut shell: Child, control: &LabControl, running_lab: &RunningLab) -> Result<(), Error> {
    let failed = Error::io("wait for", "the shell");
    while shell.try_wait().map_err(failed)?.is_none() {
        if let Some(reason) = control.stop_reason() {
            match reason {
                // The files are about to be deleted.
                StopReason::Reset | StopReason::Delete => running_lab.sandbox.stop()?,
                _ => running_lab.leave()?,
            }
            return shell.wait().map(drop).map_err(failed);
        }
        thread::sleep(Duration::from_millis(50));
    }
    Ok(())
}
