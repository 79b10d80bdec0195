import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.List;

/** Checks the metadata and result sets of PostgreSQL's JDBC driver. The argument is a node's sql-port. */
public class Metadata {
    public static void main(String[] arguments) throws SQLException {
        String url = "jdbc:postgresql://127.0.0.1:" + arguments[0] + "/torc?user=default";
        try (Connection connection = DriverManager.getConnection(url)) {
            Statement statement = connection.createStatement();
            statement.execute("CREATE TABLE jdbc (name text NOT NULL, id integer PRIMARY KEY, stock integer)");
            statement.execute("INSERT INTO jdbc SELECT 'item', n, 0 FROM generate_series(1, 5) n");
            checkMetadata(connection.getMetaData());
            checkResults(connection);
            statement.execute("DROP TABLE jdbc");
        }
        System.out.println("ok");
    }

    private static void checkMetadata(DatabaseMetaData data) throws SQLException {
        expect("jdbc TABLE", data.getTables(null, "public", "jdbc", null), "TABLE_NAME", "TABLE_TYPE");
        expect("name text NO, id int4 NO, stock int4 YES",
            data.getColumns(null, "public", "jdbc", "%"), "COLUMN_NAME", "TYPE_NAME", "IS_NULLABLE");
        expect("id 1 jdbc_pkey", data.getPrimaryKeys(null, "public", "jdbc"), "COLUMN_NAME", "KEY_SEQ", "PK_NAME");
        expect("jdbc_pkey id A, jdbc_search name null, jdbc_search stock null",
            data.getIndexInfo(null, "public", "jdbc", false, true), "INDEX_NAME", "COLUMN_NAME", "ASC_OR_DESC");
        expect("id", data.getBestRowIdentifier(null, "public", "jdbc", 0, false), "COLUMN_NAME");
        expect("", data.getImportedKeys(null, "public", "jdbc"), "FK_NAME");
        expect("", data.getFunctions(null, "public", "%"), "FUNCTION_NAME");
        expect("", data.getProcedures(null, "public", "%"), "PROCEDURE_NAME");
        expect("public", data.getSchemas(null, "pub%"), "TABLE_SCHEM");
        if (!data.getSQLKeywords().contains("ilike") || !data.getTypeInfo().next()) {
            throw new AssertionError("keywords or types are missing");
        }
    }

    private static void checkResults(Connection connection) throws SQLException {
        ResultSet row = connection.createStatement(ResultSet.TYPE_FORWARD_ONLY, ResultSet.CONCUR_UPDATABLE)
            .executeQuery("SELECT id, stock FROM jdbc WHERE id = 2");
        row.next();
        row.updateInt("stock", 7);
        row.updateRow();

        connection.setAutoCommit(false);
        Statement paged = connection.createStatement();
        paged.setFetchSize(2);
        expect("0, 7, 0, 0, 0", paged.executeQuery("SELECT stock FROM jdbc ORDER BY id"), "stock");
        connection.setAutoCommit(true);
    }

    private static void expect(String expected, ResultSet rows, String... columns) throws SQLException {
        List<String> lines = new ArrayList<>();
        while (rows.next()) {
            List<String> values = new ArrayList<>();
            for (String column : columns) {
                values.add(rows.getString(column));
            }
            lines.add(String.join(" ", values));
        }
        if (!expected.equals(String.join(", ", lines))) {
            throw new AssertionError("got " + lines + ", expected " + expected);
        }
    }
}
