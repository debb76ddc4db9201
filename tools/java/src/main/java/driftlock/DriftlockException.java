package driftlock;

/** A call has failed. A lock that is merely busy is no failure. */
public class DriftlockException extends RuntimeException {
  private static final long serialVersionUID = 1;

  /** The cause, for programs. */
  private final String code;

  DriftlockException(String code, String message) {
    super(message);
    this.code = code;
  }

  /** Returns {@code lost}, {@code closed}, {@code no_answer}, {@code invalid}, or a refusal such as {@code denied}. */
  public String code() {
    return code;
  }
}
