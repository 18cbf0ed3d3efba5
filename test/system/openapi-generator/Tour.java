import java.math.BigDecimal;
import java.util.Map;
import manage.DataApi;
import manage.HistoryApi;
import manage.LeasesApi;
import manage.NodeApi;
import manage.model.AcquireLeaseRequest;
import metadata.DefaultApi;

// The generated Maven project compiles for Java 11.
public class Tour {
  private static final String JSON = "application/json";

  public static void main(String[] urls) throws Exception {
    var operator = new manage.ApiClient();
    operator.updateBaseUri(urls[0]);
    var guest = new metadata.ApiClient();
    guest.updateBaseUri(urls[1]);
    // The library `native` also accepts plain text, which metad prefers.
    operator.setRequestInterceptor(request -> request.setHeader("Accept", JSON));
    guest.setRequestInterceptor(request -> request.setHeader("Accept", JSON));
    var leases = new LeasesApi(operator);
    var history = new HistoryApi(operator);

    var lease = leases.acquireLease(
        "locks/java", new AcquireLeaseRequest().ttl(BigDecimal.valueOf(60)), JSON, null, null, null, null, null);
    new DataApi(operator).mergeData(
        "/tour", Map.of("client", "java"), JSON, null, null, null, lease.getId(), null, null, null);
    long written = history
        .getHistory("tour", JSON, null, null, null, null, null, null, null, null, null, null, null)
        .getChanges().get(0).getVersion();
    long changed = history
        .getChanges(null, null, JSON, null, null, null, null, null, null, null, lease.getToken(), null, null)
        .getChanges().get(0).getVersion();
    long read = new DefaultApi(guest)
        .getSelfPath("client", JSON, null, true, null, null, written, null, null, null, null, null, null, null, null,
            null, null, null, null, null, null, null)
        .getEnvelope().getVersion();
    new NodeApi(operator).getStatus(JSON);
    leases.releaseLease("locks/java", lease.getToken(), JSON, null, null, null, null, null, null);
    System.out.printf("%d %d %d %d%n", lease.getToken(), written, changed, read);
  }
}
