using System.Globalization;
using Npgsql;

namespace Torc.SystemTests.SqlDifferential;

/// <summary>A server's result for a statement, in a form that can be compared.</summary>
/// <param name="Head">
/// The SQLSTATE of an error, or else the column names and types and the number of affected rows.
/// </param>
internal sealed record SqlAnswer(string Head, List<object?[]> Rows, string? Error = null)
{
    private const double Tolerance = 5e-13;
    private const uint Numeric = 1700, Float4 = 700, Float8 = 701;

    /// <summary>Keeps each value as the text that the server sent, so numbers must agree in every digit.</summary>
    internal static SqlAnswer Exact(NpgsqlConnection connection, string statement) =>
        Of(connection, statement, isText: true, static (reader, column) => reader.GetString(column));

    /// <param name="isText">Whether to request values in text format instead of binary.</param>
    internal static SqlAnswer Of(
        NpgsqlConnection connection, string statement, bool isText, Func<NpgsqlDataReader, int, object>? read = null)
    {
        using var command = new NpgsqlCommand(statement, connection) { AllResultTypesAreUnknown = isText };
        try
        {
            using NpgsqlDataReader reader = command.ExecuteReader();
            int[] columns = [.. Enumerable.Range(0, reader.FieldCount)];
            string head = string.Join(", ",
                columns.Select(column => $"{reader.GetName(column)} {reader.GetDataTypeOID(column)}"));
            List<object?[]> rows = [];
            while (reader.Read())
                rows.Add([.. columns.Select(column =>
                    reader.IsDBNull(column) ? null : (read ?? Value)(reader, column))]);
            reader.Close();
            return new SqlAnswer($"{head}; {reader.RecordsAffected} changed", rows);
        }
        catch (PostgresException error)
        {
            return new SqlAnswer(error.SqlState, [], error.MessageText);
        }
        catch (OverflowException) when (!isText)
        {
            return Of(connection, statement, isText: true); // A numeric has more digits than .NET's decimal.
        }
    }

    /// <summary>Describes how this result differs from the expected result, or returns null if they match.</summary>
    internal string? DifferenceTo(SqlAnswer expected, bool isOrdered)
    {
        if (Head != expected.Head)
            return $"{Head} {Error}, expected {expected.Head} {expected.Error}";
        List<object?[]> surplus = [.. Rows], missing = [];
        foreach (object?[] row in expected.Rows)
        {
            int index = surplus.FindIndex(0, isOrdered ? Math.Min(1, surplus.Count) : surplus.Count,
                actual => actual.Zip(row, AreEqual).All(static isEqual => isEqual));
            if (index < 0)
                missing.Add(row);
            else
                surplus.RemoveAt(index);
        }
        return surplus.Count + missing.Count == 0
            ? null
            : $"{surplus.Count} rows such as {First(surplus)}, expected {missing.Count} such as {First(missing)}";
    }

    private static object Value(NpgsqlDataReader reader, int column) =>
        reader.GetDataTypeOID(column) is Numeric or Float4 or Float8
            ? Convert.ToDouble(reader.GetValue(column), CultureInfo.InvariantCulture)
            : reader.GetValue(column) switch { DateTime time => time.ToString("O"), var value => value };

    private static bool AreEqual(object? actual, object? other) => Equals(actual, other)
        || (actual is double one && other is double two && Math.Abs(one - two) <= Tolerance * Math.Abs(two));

    private static string First(List<object?[]> rows) =>
        $"[{rows.Select(static row => string.Join('|', row.Select(static value => value ?? "NULL")))
            .Order(StringComparer.Ordinal).FirstOrDefault()}]";
}
