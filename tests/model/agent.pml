/* A program holds a lock, closes its connection to the agent, detaches its lock, dies, and runs again. The agent
 * is restarted at any time. Its notices are lost, late and repeated. The node never grants the lock to a stranger
 * while a run of the program relies on it, or within the lock delay of a death.
 */
#define TERM 3
#define DELAY 2
#define RUNS 2

byte life = 1; bool alive = 1;       /* the program's current run */
bool connected; bool withdrawal;     /* a withdrawal is on its way to the agent */
bool detached;
byte will; bool mourning; byte wait; /* the agent: whose will it has; the lock delay that it still waits for */
bool notice[RUNS + 1];               /* by life; stays in the network */
byte holder; byte lease;             /* the node: whose life has the lock; its lease and lock delay */
byte relied_on;                      /* for how long the lock must stay taken */

#define DOWN(v) if :: v > 0 -> v-- :: else fi
#define HAS_ENDED (will < life || !alive)

#ifdef NO_PIDFD      /* a closed connection is taken for a death */
#define SEEMS_DEAD (!connected)
#else
#define SEEMS_DEAD HAS_ENDED
#endif
#ifdef NO_DRAINING   /* a death is acted on before the client's last message is read */
#define IS_READ true
#else
#define IS_READ (!withdrawal)
#endif
#ifdef NO_DELAY
#define WAIT 0
#else
#define WAIT DELAY
#endif
#ifdef NO_LIFE       /* a notice names only the client's id */
#define IS_MEANT (notice[1] || notice[2])
#else
#define IS_MEANT notice[holder]
#endif

init {
  do
  :: d_step { printf("-- time passes\n"); DOWN(lease); DOWN(relied_on); DOWN(wait) }
  :: d_step { alive && !detached && (holder == 0 || holder == life && lease > DELAY) -> printf("acquire or renew\n");
       holder = life; lease = TERM + DELAY; relied_on = lease }
  :: d_step { alive && !detached && (will == 0 || will == life) && !mourning -> printf("it leaves its will\n");
       will = life; connected = 1 }
  :: d_step { connected -> printf("its connection is closed\n"); connected = 0 }
  :: d_step { alive && holder == life && !detached -> printf("it detaches\n"); detached = 1; withdrawal = (will == life) }
  :: d_step { alive -> printf("it dies\n"); alive = 0; connected = 0;
       if :: holder == life && !detached && relied_on > DELAY -> relied_on = DELAY :: else fi }
  :: d_step { !alive && life < RUNS -> printf("it runs again\n"); life++; alive = 1; detached = 0 }
  :: d_step { withdrawal && !mourning -> printf("the agent reads the withdrawal\n"); withdrawal = 0; will = 0 }
  :: d_step { will && !mourning && SEEMS_DEAD && IS_READ -> printf("the agent sees a death\n"); mourning = 1; wait = WAIT }
  :: d_step { mourning && wait == 0 -> printf("the agent sends its notice\n"); notice[will] = 1 }
  :: d_step { printf("the agent is restarted\n"); will = 0; mourning = 0; withdrawal = 0; connected = 0 }
  :: d_step { holder && (lease == 0 || IS_MEANT) -> printf("the lock is free\n"); holder = 0; assert(relied_on == 0) }
  od
}
