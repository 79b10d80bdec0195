using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Torc.Base;
using Torc.Search.Definitions;
using Torc.Search.SqlScans;
using Torc.Sql.Values;

namespace Torc.Sql.Tables;

/// <summary>
/// Infers the columns of a table from a sample of its documents. Each field becomes a column with the narrowest type
/// that fits all sampled values. The table uses the most common key type (hash, JSON or string).
/// </summary>
internal static partial class SchemaInference
{
    private const int DocumentsMax = 200;

    /// <summary>The scan that fetches the sample. It returns the type and the entire value of each key.</summary>
    public static RowScan SampleScan { get; } =
        new([new RowColumn(Origin.KeyType, ReadType.Integer), new RowColumn(Origin.Document, ReadType.Text)], OutputCount: 2)
        {
            Limit = DocumentsMax
        };

    /// <summary>Infers a table from the results of <see cref="SampleScan"/>. Returns null if no key has the prefix.</summary>
    public static Table? InferTable(string name, byte[] prefix, IEnumerable<ReadOnlyMemory<byte>> buffers)
    {
        if (buffers.SelectMany(Documents).Take(DocumentsMax)
            .GroupBy(static document => document.Kind, static document => document.Object)
            .MaxBy(static kind => kind.Count()) is not { } common)
            return null;
        if (common.Key != DocumentKind.Hash && common.Count(static document => document is null) * 2 > common.Count())
            return new Table(name, prefix, common.Key, [TableColumn.Of(
                "value", common.Key == DocumentKind.Json ? SqlType.Jsonb : SqlType.Text, Origin.Document)]);
        bool isHash = common.Key == DocumentKind.Hash;
        return new Table(name, prefix, common.Key, [.. common.OfType<JsonElement>().SelectMany(static document => document.EnumerateObject())
            .GroupBy(static field => field.Name, static field => field.Value)
            .OrderByDescending(static field => field.Count()).Take(IndexDefinition.FieldsMax).OrderBy(static field => field.Key, StringComparer.Ordinal)
            .Select(field => ColumnOf(field.Key, [.. field], isHash))]);
    }

    /// <summary>Returns the JSONPath of a top-level member.</summary>
    public static string JsonPathOf(string name) => PlainName().IsMatch(name) ? "$." + name : $"$[{JsonValues.Quote(name)}]";

    private static TableColumn ColumnOf(string field, JsonElement[] values, bool fromHash)
    {
        SqlType type = Common([.. values.Select(value => TypeOf(value, fromHash)).OfType<SqlType>().Distinct()]);
        var column = TableColumn.Of(
            field == "key" ? "key_field" : field, type, Origin.Field, fromHash ? field : JsonPathOf(field));
        if (!fromHash || type != SqlType.Numeric)
            return column;
        // The format is fixed if all values are integers or are padded to the same number of decimals, like prices.
        string[] fractions = [.. values.Select(static value => value.GetString()!.Split('.') is [_, var f] ? f : "")];
        return column with
        {
            IsGuessedFromText = true,
            HasFixedFormat = fractions.All(fraction => fraction.Length == fractions[0].Length)
                && fractions.Any(static fraction => fraction is "" or [.., '0']),
        };
    }

    private static List<(DocumentKind Kind, JsonElement? Object)> Documents(ReadOnlyMemory<byte> buffer)
    {
        List<(DocumentKind, JsonElement?)> documents = [];
        for (var cells = new ByteReader(buffer.Span); cells.Remaining > 0;)
            documents.Add(((DocumentKind)Cell.Read(ref cells).Integer, ObjectOf(Encoding.UTF8.GetString(Cell.Read(ref cells).Bytes))));
        return documents;
    }

    private static JsonElement? ObjectOf(string text)
    {
        try
        {
            return text.AsSpan().TrimStart() is ['{', ..] ? JsonValues.Parse(text) : null;
        }
        catch (SqlException)
        {
            return null;
        }
    }

    private static SqlType? TypeOf(JsonElement value, bool fromHash) => value.ValueKind switch
    {
        JsonValueKind.Null => null,
        JsonValueKind.String => fromHash && PlainNumber().IsMatch(value.GetString()!) ? SqlType.Numeric : SqlType.Text,
        JsonValueKind.Number => SqlType.Numeric,
        JsonValueKind.True or JsonValueKind.False => SqlType.Boolean,
        _ => SqlType.Jsonb,
    };

    private static SqlType Common(SqlType[] types) => types is [var only] ? only : types.Contains(SqlType.Jsonb) ? SqlType.Jsonb : SqlType.Text;

    /// <summary>
    /// Matches text that should be treated as a number. It excludes leading zeros, as in postal codes, and IDs that are
    /// too long to represent exactly.
    /// </summary>
    [GeneratedRegex(@"^-?(0|[1-9][0-9]{0,17})(\.[0-9]+)?\z")]
    private static partial Regex PlainNumber();

    [GeneratedRegex(@"^[A-Za-z_][A-Za-z0-9_]*\z")]
    private static partial Regex PlainName();
}
