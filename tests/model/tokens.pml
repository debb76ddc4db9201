// Tokens of one lock, over changes of owner, losses of all state, and a clock that is wrong.
// docs/ownership.md, "Tokens".
//
// An epoch has a range of RANGE tokens, and the clock advances by one token in each tick. The model
// is finite because it ends at the time END. A run has either losses of state or a wrong clock.

#ifndef END
#define END 13
#endif
#define RANGE 4
#define EPOCHS 6
#define LEAD 2  // kTokensAheadMax

byte now = 5;         // the true time, as a token
short offset;         // of the owner's clock
bool clock_is_wrong;  // in this run

// The stored state.
byte epoch;
byte given;  // above all tokens that the map and the owner's record allow
bool is_outdated;

// The owner.
bool serves;
bool uses_lanes;
byte next;

short newest = -1;  // the highest token that a client has got

#define CLOCK (now + offset)

inline begin_tenure() {
  if
#ifndef NO_EPOCH_OF_DAY
  :: is_outdated && CLOCK / RANGE > epoch -> epoch = CLOCK / RANGE
#endif
  :: else
  fi;
  is_outdated = false;
  epoch++;
#ifdef NO_LANES
  uses_lanes = false;
#else
  uses_lanes = (epoch + 1) * RANGE > CLOCK && given <= CLOCK + LEAD;
#endif
  next = epoch * RANGE;
  if
  :: uses_lanes ->
    next = (CLOCK < next -> CLOCK : next);
#ifndef NO_STORED_END
    next = (given > next -> given : next);
#endif
    given = next
  :: else -> given = (epoch + 1) * RANGE
  fi;
  serves = true
}

active proctype service() {
  if
  :: clock_is_wrong = true
  :: skip
  fi;
end:
  do
  :: atomic { now < END ->
    now++;
    // The pace is at most that of the true time. The owner's record states it in advance.
    if
    :: serves && uses_lanes && given < (epoch + 1) * RANGE -> given++
    :: skip
    fi }
  :: atomic { epoch < EPOCHS && !serves -> begin_tenure() }
  :: serves = false
  :: atomic { serves &&
#ifdef NO_PACE
              next < (epoch + 1) * RANGE ->
#else
              next < given ->
#endif
    assert(next > newest);
    newest = next;
    next++ }
  :: atomic { clock_is_wrong ->
    if
    :: offset = -5
    :: offset = -1
    :: offset = 0
    :: offset = 6
    fi }
  // A rollback or a rebuild: any earlier epoch and token come back.
  :: atomic { !clock_is_wrong ->
    serves = false;
    is_outdated = true;
    if
    :: epoch = 0; given = 0
    :: epoch > 0 -> epoch--; given = (given < (epoch + 1) * RANGE -> given : (epoch + 1) * RANGE)
    fi }
  od
}
