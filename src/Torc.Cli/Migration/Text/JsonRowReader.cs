using System.Text.Json;

namespace Torc.Cli.Migration.Text;

/// <summary>Reads JSON Lines: one object per line, with the fields of a <see cref="TextRow"/>.</summary>
internal sealed class JsonRowReader : IRowReader
{
    private static readonly JsonDocumentOptions Strict = new() { MaxDepth = 256, AllowDuplicateProperties = false };

    public long Line { get; private set; }

    public IEnumerable<TextRow> Read(TextReader text, Action<string> warn)
    {
        while (text.ReadLine() is { } line)
        {
            Line++;
            if (!string.IsNullOrWhiteSpace(line))
                yield return Parse(line);
        }
    }

    private static TextRow Parse(string line)
    {
        try
        {
            using var json = JsonDocument.Parse(line, Strict);
            JsonElement row = json.RootElement;
            foreach (string name in row.EnumerateObject().Select(static field => field.Name).Except(TextRow.Names))
            {
                throw new InvalidDataException(
                    $"the field {TextRow.Quote(name)} is not one of {string.Join(", ", TextRow.Names)}");
            }
            bool isString = Scalar("type")?.ToLowerInvariant() is null or "string";
            return TextRow.FromFields(name => name == "value" && !isString && row.TryGetProperty(name, out var value)
                ? value.GetRawText()
                : Scalar(name));

            string? Scalar(string name) =>
                row.TryGetProperty(name, out JsonElement value) && value.ValueKind != JsonValueKind.Null
                    ? TextValue.ScalarOf(value)
                    : null;
        }
        catch (Exception error) when (error is JsonException or InvalidOperationException)
        {
            throw new InvalidDataException($"each line must be one JSON object. {AdviceFor(line, error)}", error);
        }
    }

    private static string AdviceFor(string line, Exception error) => line.Trim() switch
    {
        ['[', ..] => "To convert a JSON array, run jq -c '.[]'",
        "{" => "To convert indented JSON, run jq -c '.'",
        _ => error.Message.Split([" Change the reader options", " LineNumber"], StringSplitOptions.None)[0],
    };
}
