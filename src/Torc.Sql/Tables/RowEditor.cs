using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Torc.Search.Definitions;
using Torc.Search.SqlScans;
using Torc.Sql.Values;

namespace Torc.Sql.Tables;

/// <summary>
/// Writes column values into a document (a hash or JSON value), in the form in which scans read them back. A null is
/// stored by removing the field. Fields that are not columns are left unchanged.
/// A column's <see cref="Origin"/> says whether it maps to a field, to the key or to the entire document.
/// </summary>
internal static partial class RowEditor
{
    private static readonly JsonDocumentOptions ParseOptions = new() { MaxDepth = JsonValues.DepthMax, AllowDuplicateProperties = false };
    private static readonly JsonSerializerOptions WriteOptions = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, MaxDepth = 3 * JsonValues.DepthMax };

    /// <param name="before">The existing document, or null for a new row.</param>
    /// <param name="values">The new column values. A value of the key column is validated but not stored.</param>
    public static byte[] Edit(Table table, byte[] key, byte[]? before, IReadOnlyList<(TableColumn Column, object? Value)> values)
    {
        if (table.HasIntervals)
            values = [.. values.Select(each => (each.Column, StorageLimits.Normalize(table, each.Column, each.Value)))];
        foreach ((TableColumn column, object? value) in values)
            Check(table, column, value);
        (TableColumn Column, object? Value)[] fields = [.. values.Where(value =>
            value.Column.Source.Origin == Origin.Field && (before ?? value.Value) is not null)];
        if (values.FirstOrDefault(static value => value.Column.Source.Origin == Origin.Document) is ({ } documentColumn, var document))
        {
            if (table.Kind == DocumentKind.Hash || document is null)
                throw SqlException.NotSupported($"writing {documentColumn.Name} of a hash, or setting it to null,",
                    hint: "Write the other columns, or delete the row.");
            before = Encoding.UTF8.GetBytes((string)document);
            if (fields.Length == 0)
                return before;
        }
        return table.Kind == DocumentKind.Hash ? EditHash(table, key, before, fields) : EditJson(before, fields);
    }

    public static void Check(Table table, TableColumn column, object? value)
    {
        if (value is null && column.IsNotNull)
            throw new SqlException(SqlState.NotNullViolation,
                $"null value in column {SqlException.Quote(column.Name)} of relation {SqlException.Quote(table.Name)} "
                + "violates not-null constraint");
        SqlType item = column.Type.Element ?? column.Type;
        if (value is string text && item is { Family: Family.Text, Length: > 0 }
            && (column.Type.Element is null ? [text] : Arrays.Read(text)).Any(each => IsTooLong(each, item)))
        {
            throw new SqlException(SqlState.TooLong, $"value too long for type {item}");
        }
        if (value is not null && column.Type.IsTime)
            Times.CheckRange((long)value);
        bool isInfinite = value is double real ? double.IsInfinity(real)
            : value is not null && column.Type.Family == Family.Numeric && Decimals.IsInfinite(value);
        if (isInfinite && table.Kind != DocumentKind.Hash)
            throw new SqlException(SqlState.OutOfRange, "JSON cannot represent an infinite number");
        if (value is not null)
            StorageLimits.Check(table, column, value);
    }

    private static bool IsTooLong(object? value, SqlType type) => value is string given
        && TextForm.Unpadded(given, type) is var text && TextForm.OffsetOf(text, type.Length) < text.Length;

    private static byte[] EditHash(Table table, byte[] key, byte[]? before, (TableColumn Column, object? Value)[] values)
    {
        SortedDictionary<byte[], byte[]> fields = HashFields.Read(before);
        foreach ((TableColumn column, object? value) in values)
        {
            if (value is null)
                fields.Remove(Store.Utf8(column.Source.Path));
            else
                fields[Store.Utf8(column.Source.Path)] = value as byte[] ?? Store.Utf8(TextOf(column, value, out _));
        }
        if (fields.Count == 0) // a hash cannot be empty, so store the key as a field
            fields[Store.Utf8(table.Key.Name)] = key[table.Prefix.Length..];
        return HashFields.Write(fields);
    }

    private static byte[] EditJson(byte[]? before, (TableColumn Column, object? Value)[] values)
    {
        try
        {
            JsonObject root = before is null ? [] : ObjectOf(JsonNode.Parse(before, documentOptions: ParseOptions));
            foreach ((TableColumn column, object? value) in values)
            {
                string[] names = NamesOf(column);
                JsonObject? parent = root;
                foreach (string name in names[..^1])
                    parent = parent?[name] is null && value is null ? null : ObjectOf(parent![name] ??= new JsonObject());
                if (value is null)
                    parent?.Remove(names[^1]);
                else
                    parent![names[^1]] = TextOf(column, value, out bool isString) is var text && isString ? text : JsonNode.Parse(text, documentOptions: ParseOptions);
            }
            return JsonSerializer.SerializeToUtf8Bytes(root, WriteOptions);
        }
        catch (JsonException)
        {
            throw new SqlException(SqlState.DataException,
                "cannot write a column because the row's document is not valid JSON or has a duplicate member name");
        }
    }

    private static JsonObject ObjectOf(JsonNode? node) => node as JsonObject
        ?? throw new SqlException(SqlState.DataException,
            "cannot write a column because its path leads through a value that is not a JSON object");

    private static string[] NamesOf(TableColumn column) => MemberPath().Match(column.Source.Path) is { Success: true } path
        ? [.. path.Groups["name"].Captures.Select(static name => name.Value[0] switch
        {
            '"' => JsonValues.Parse(name.Value).GetString()!,
            '\'' => name.Value[1..^1],
            _ => name.Value
        })]
        : throw SqlException.NotSupported(
            $"writing column {SqlException.Quote(column.Name)}, whose path is {column.Source.Path},",
            hint: $"Write {Table.DocumentColumn}, or use JSON.SET.");

    /// <summary>
    /// Returns the stored text of a value. An indexed date or timestamp is stored as Unix seconds, because indexes
    /// support range queries only on numbers.
    /// </summary>
    public static string TextOf(TableColumn column, object value, out bool isString)
    {
        SqlType type = column.Type;
        bool isIso = type.IsTime && column.Declaration is { IsIndexed: false };
        isString = isIso || type.Family is Family.Text or Family.Uuid;
        return type.Family switch
        {
            _ when isIso => Times.FormatIso((long)value, type),
            Family.Date or Family.Timestamp => ((decimal)(long)value / Times.Second).ToString(CultureInfo.InvariantCulture),
            _ when StoredForm.NeedsConversion(type) => StoredForm.Write((string)value, type, out isString),
            Family.Boolean => JsonValues.ToJson(value, type),
            Family.Real => Numbers.ToDouble(value).ToString("R", CultureInfo.InvariantCulture).Replace("Infinity", "inf", StringComparison.Ordinal),
            Family.Integer or Family.Numeric => Numbers.Format(value, type).Replace("Infinity", "inf", StringComparison.Ordinal),
            _ => (string)value,
        };
    }

    [GeneratedRegex("""^(?:\$|(?<name>[^$.\[\]*]+))?(?:\.(?<name>[^.\[\]*]+)|\[(?<name>"(?:[^"\\]|\\.)*"|'[^'\\]*')\])*(?<=[^$])\z""")]
    private static partial Regex MemberPath();
}
