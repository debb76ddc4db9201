import java.util.ArrayDeque;

/**
 * Heap SHARE SECONDS [reports]: a cache that grows to a share of the heap, among garbage. With
 * `reports`, it has a client, which reports its heap.
 */
public final class Heap {
  private static final int PIECE = 16 << 10;
  private static volatile byte[] garbage;
  private static driftlock.Client client;

  public static void main(String[] words) throws Exception {
    long limit = Runtime.getRuntime().maxMemory();
    double pieces = Double.parseDouble(words[0]) * limit / PIECE;
    double seconds = Double.parseDouble(words[1]);
    ArrayDeque<byte[]> cache = new ArrayDeque<>();
    long began = System.nanoTime();
    if (words.length > 2) client = driftlock.Client.connect();
    for (boolean serves = false; ; Thread.sleep(100)) {
      double at = (System.nanoTime() - began) / 1e9;
      for (int i = 0; i < 8; ++i) cache.pollFirst();
      while (cache.size() < pieces * Math.min(at / seconds, 1)) cache.addLast(new byte[PIECE]);
      for (int i = 0; i < 100; ++i) garbage = new byte[PIECE];
      if (!serves && at > seconds + 8) {
        System.out.println("serves");
        serves = true;
      }
    }
  }
}
