import java.net.UnknownHostException;
import jcifs.netbios.NbtAddress;

/** Asks the server of the property jcifs.netbios.wins: status SERVER | query SERVER NAME SUFFIX. */
public class AskJcifs {
    public static void main(String[] arguments) throws Exception {
        try {
            if (arguments[0].equals("status")) {
                for (NbtAddress held : NbtAddress.getAllByAddress(arguments[1])) {
                    System.out.printf("%s<%02X>%n", held.getHostName(), held.getNameType());
                }
                return;
            }
            int suffix = Integer.parseInt(arguments[3], 16);
            for (NbtAddress found : NbtAddress.getAllByName(arguments[2], suffix, null, null)) {
                System.out.print(found.getHostAddress() + " ");
            }
            System.out.println();
        } catch (UnknownHostException unknown) {
            System.out.println("none");
        }
        System.exit(0);
    }
}
