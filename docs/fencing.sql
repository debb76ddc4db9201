-- Fencing tokens in a database (PostgreSQL, SQLite from 3.35, MariaDB and others without RETURNING: a
-- SELECT after the UPDATE, in one transaction). A row remembers the highest token that was shown to it;
-- a statement with a lower one changes nothing. Tokens are unsigned and below 2^63: BIGINT holds them.
--
-- Present the token when you READ, not only when you write: an earlier holder then cannot write any
-- more. Otherwise its late write can land between your read and your write, and be overwritten.
--
-- For exclusive locks. Holders of a semaphore, or of a shared lock, would fence each other off.

-- A holder that freezes within a transaction keeps its row locks, and the next holder would wait for it.
-- So each connection lets the database end such a transaction before the lease ends: after at most two
-- thirds of the term, which is 5 s by default. In MariaDB: SET idle_transaction_timeout = 3. SQLite has no
-- such setting: there, commit each statement at once, and do without the gate below.
SET idle_in_transaction_session_timeout = '3s';

CREATE TABLE account (
  id      BIGINT PRIMARY KEY,
  balance BIGINT NOT NULL,
  token   BIGINT NOT NULL DEFAULT 0
);
INSERT INTO account (id, balance) VALUES (7, 100);

-- The holder reads with its token (here 1099511627781). No row means: fenced off, stop.
UPDATE account
   SET token = 1099511627781
 WHERE id = 7 AND token <= 1099511627781
RETURNING balance;

-- It writes with it, too: the check and the write are one statement, so nothing can come between.
UPDATE account
   SET balance = 90
 WHERE id = 7 AND token = 1099511627781;
-- one row changed: done. None: another holder has read since, and what was worked out here is old.

-- Where the data have no room for a token, a table of gates has. Each step, reading too, goes through the
-- gate in its own transaction.
CREATE TABLE gate (lock_name VARCHAR(64) PRIMARY KEY, token BIGINT NOT NULL);
INSERT INTO gate (lock_name, token) VALUES ('orders/17', 0);

UPDATE gate SET token = 1099511627781
 WHERE lock_name = 'orders/17' AND token <= 1099511627781;
-- one row changed: read or write, commit. None: roll back.
