import com.github.dockerjava.api.command.InspectContainerResponse;
import java.io.IOException;
import org.testcontainers.containers.ContainerLaunchException;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.containers.wait.strategy.Wait;

/** A temporary metaq for Testcontainers. Copy this file into your tests. */
public class MetaqContainer extends GenericContainer<MetaqContainer> {
    static final String READY_LINE = "ready\\b.*";
    private static final int OUTSIDE_NAMESERVER = 9877;
    private static final int BROKER = 10911;
    private static final int GRPC = 8081;

    public MetaqContainer(String image) {
        super(image);
        withCommand("up", "--temporary", "--broker=0.0.0.0:" + BROKER, "--outside-port=" + OUTSIDE_NAMESERVER);
        withEnv("METAQ_SET_authenticationEnabled", "false");
        withExposedPorts(OUTSIDE_NAMESERVER, BROKER, GRPC);
        // The default strategy needs a shell in the image.
        waitingFor(Wait.forLogMessage(READY_LINE, 1));
    }

    /** For remoting clients. */
    public String getNamesrvAddr() {
        return mapped(OUTSIDE_NAMESERVER);
    }

    /** For gRPC clients. */
    public String getEndpoints() {
        return mapped(GRPC);
    }

    /** The broker's mapped port is known only now. */
    @Override
    protected void containerIsStarted(InspectContainerResponse container) {
        String setting = "outsideAddress=" + mapped(BROKER);
        try {
            ExecResult result = execInContainer("metaq", "cluster", "config", "set", "broker-a", setting);
            if (result.getExitCode() != 0) {
                throw new ContainerLaunchException("cannot set " + setting + ": " + result.getStderr());
            }
        } catch (IOException | InterruptedException error) {
            throw new ContainerLaunchException("cannot set " + setting, error);
        }
    }

    private String mapped(int port) {
        return getHost() + ":" + getMappedPort(port);
    }
}
