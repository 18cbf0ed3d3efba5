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
    var leases = new LeasesApi(operator);
    var history = new HistoryApi(operator);

    var lease = leases.acquireLease(LeasesApi.APIAcquireLeaseRequest.newBuilder()
        .path("locks/java").acquireLeaseRequest(new AcquireLeaseRequest().ttl(BigDecimal.valueOf(60))).accept(JSON).build());
    new DataApi(operator).mergeData(DataApi.APIMergeDataRequest.newBuilder()
        .path("/tour").body(Map.of("client", "java")).xMetadIfLease(lease.getId()).accept(JSON).build());
    long written = history.getHistory(HistoryApi.APIGetHistoryRequest.newBuilder()
        .path("tour").accept(JSON).build()).getChanges().get(0).getVersion();
    long changed = history.getChanges(HistoryApi.APIGetChangesRequest.newBuilder()
        .from(lease.getToken()).accept(JSON).build()).getChanges().get(0).getVersion();
    long read = new DefaultApi(guest).getSelfPath(DefaultApi.APIGetSelfPathRequest.newBuilder()
        .path("client").envelope(true).minVersion(written).accept(JSON).build()).getEnvelope().getVersion();
    new NodeApi(operator).getStatus(JSON);
    leases.releaseLease(LeasesApi.APIReleaseLeaseRequest.newBuilder()
        .path("locks/java").token(lease.getToken()).accept(JSON).build());
    System.out.printf("%d %d %d %d%n", lease.getToken(), written, changed, read);
  }
}
