import java.sql.DriverManager;

/** Logs in with the URL in JDBC_URI, and exits with an error if that fails. */
class JdbcLogin {
  public static void main(String[] args) throws Exception {
    DriverManager.getConnection(System.getenv("JDBC_URI")).close();
  }
}
