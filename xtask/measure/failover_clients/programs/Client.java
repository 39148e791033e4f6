// The application of the blind check for jTDS; see ../clients.py.

import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.sql.Statement;

public class Client {
    public static void main(String[] arguments) throws Exception {
        String url = "jdbc:jtds:sqlserver://" + arguments[0];
        Class.forName("net.sourceforge.jtds.jdbc.Driver");
        System.out.println("ready");
        System.in.read();
        while (true) {
            try (Connection connection = DriverManager.getConnection(url, "user", "unused")) {
                System.out.println("connected");
                while (true) {
                    try (Statement statement = connection.createStatement()) {
                        statement.executeQuery("SELECT 1").next();
                    }
                    System.out.println("answer");
                    Thread.sleep(1000);
                }
            } catch (SQLException error) {
                System.out.println("error " + error.getMessage());
            }
            Thread.sleep(1000);
        }
    }
}
