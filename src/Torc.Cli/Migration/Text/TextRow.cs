using System.Globalization;
using System.Text;
using Torc.Commands.Migration;
using Torc.Commands.Restore;
using Torc.Commands.Restore.Reading;
using Torc.Core.Rows;
using Torc.Services.Migration;

namespace Torc.Cli.Migration.Text;

/// <summary>
/// One key and its value as a row of a CSV or JSON Lines file, with null for absent fields. A value that has no text
/// form, such as a stream or a binary string, is stored as a DUMP payload in Base64, so an export loses nothing.
/// </summary>
internal sealed record TextRow(
    string? Database, string? Key, string? Type, string? ExpiresAt, string? Value, string? KeyBase64, string? Dump)
{
    /// <summary>Spreadsheets and pandas write whole numbers as 2.0 or 2E+00.</summary>
    private const NumberStyles DatabaseStyles = NumberStyles.AllowDecimalPoint | NumberStyles.AllowExponent;

    /// <summary>The names of the <see cref="Fields"/>.</summary>
    internal static readonly string[] Names = ["db", "key", "type", "expires_at", "value", "key_base64", "dump"];

    internal string?[] Fields => [Database, Key, Type, ExpiresAt, Value, KeyBase64, Dump];

    internal static TextRow FromFields(Func<string, string?> field) => new(
        field("db"), field("key"), field("type"), field("expires_at"), field("value"), field("key_base64"),
        field("dump"));

    internal static TextRow Of(int database, SavedValue value)
    {
        string? key = value.Key.Length > 0 ? TextValue.TryText(value.Key) : null, text = TextValue.TryFormat(value);
        return new TextRow(
            $"{database}", key, TextValue.NameOf(value.Head.Kind), ExpiryText.Format(value.Head.ExpiryMs), text,
            key is null ? (value.Key.Length > 0 ? Convert.ToBase64String(value.Key) : "=") : null,
            text is null ? Convert.ToBase64String(RdbValues.Dump(value)) : null);
    }

    /// <exception cref="InvalidDataException">A field is wrong.</exception>
    internal KeyRecord ToRecord()
    {
        if (!uint.TryParse(Database ?? "0", DatabaseStyles, CultureInfo.InvariantCulture, out uint database))
            throw new InvalidDataException($"db {Quote(Database!)} is not a database number");
        if ((Key is null) == (KeyBase64 is null))
            throw new InvalidDataException("a row must have either key or key_base64");
        if ((Value is null) == (Dump is null))
            throw new InvalidDataException("a row must have either value or dump");
        byte[] key = Key is null ? FromBase64(KeyBase64!, "key_base64") : Encoding.UTF8.GetBytes(Key);
        long expiresAtMs = ExpiryText.Parse(ExpiresAt);
        if (Dump is not null)
        {
            SavedValue? value = RdbValues.TryRestore(key, expiresAtMs, FromBase64(Dump, "dump"), out string problem);
            return new KeyRecord(database, value ?? throw new InvalidDataException(problem));
        }
        RowKind kind = TextValue.KindOf(Type ?? "string");
        var head = new ValueHead(kind, expiresAtMs);
        return new KeyRecord(database, new SavedValue(key, head, TextValue.Parse(kind, Value!)));
    }

    internal static string Quote(string text) => KeyText.Of(Encoding.UTF8.GetBytes(text));

    /// <summary>
    /// Decodes Base64. A single "=" represents zero bytes, because an empty cell means an absent field.
    /// </summary>
    private static byte[] FromBase64(string text, string field) => text == "=" ? []
        : System.Buffers.Text.Base64.IsValid(text) ? Convert.FromBase64String(text)
        : throw new InvalidDataException($"{field} is not Base64");
}
