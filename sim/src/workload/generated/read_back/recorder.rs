//! A [`Recorder`] gives the reference model to workloads other than the generated one, which build their requests
//! themselves.

use std::cell::RefCell;
use std::ops::Range;

use super::super::model::{Call, Model, NEVER, Outcome};
use super::{Modelled, master_process};
use crate::plan::Phase;
use crate::stage::Stage;

pub(crate) struct Recorder {
    stage: Stage,
    brokers: Range<usize>,
    model: RefCell<Model>,
}

impl Recorder {
    pub fn new(stage: &Stage, brokers: Range<usize>, model: Model) -> Recorder {
        Recorder { stage: stage.clone(), brokers, model: RefCell::new(model) }
    }

    pub fn into_model(self) -> Model {
        self.model.into_inner()
    }

    /// Records a request to a broker's master in the model, before it is sent.
    pub fn begin(&self, broker: usize) -> Call {
        let call = self.with_model(|model| model.begin(self.stage.world.now()));
        self.with_model(|model| model.brokers.insert(call.id, broker));
        Call { master: master_process(&self.stage, broker), calm_since: self.look_at(broker).calm_since, ..call }
    }

    /// Records the outcome of the request `begun`. A request that did not succeed may take effect at any later time.
    pub fn end(&self, broker: usize, begun: Call, has_succeeded: bool) -> Call {
        let responded_at = self.stage.world.now();
        let call = Call {
            responded_at,
            ended: if has_succeeded { responded_at } else { NEVER },
            outcome: if has_succeeded { Outcome::Done } else { Outcome::Unknown },
            master: begun.master.filter(|_| begun.master == master_process(&self.stage, broker)),
            ..begun
        };
        self.with_model(|model| model.calls[call.id] = call);
        call
    }
}

impl Modelled for Recorder {
    fn stage(&self) -> &Stage {
        &self.stage
    }

    fn modelled_brokers(&self) -> Range<usize> {
        self.brokers.clone()
    }

    fn look_at(&self, broker: usize) -> Call {
        let stage = &self.stage;
        let calm_since = (stage.phase() == Phase::Settled).then(|| stage.progress().settled_at);
        Call::look(stage.world.now(), master_process(stage, broker), calm_since)
    }

    fn with_model<T>(&self, rule: impl FnOnce(&mut Model) -> T) -> T {
        let model = &mut *self.model.borrow_mut();
        model.take_losses(self.stage.losses());
        rule(model)
    }
}
