using System.Text.Json;
using Microsoft.Extensions.Configuration;

namespace Torc.Extensions;

/// <summary>
/// Converts a key's value to configuration entries. A string becomes one value, JSON is flattened as in
/// appsettings.json, a hash becomes one entry per field, and a list or set becomes an array.
/// </summary>
internal static class ConfigurationPaths
{
    private static readonly JsonDocumentOptions LenientJson = new() { AllowTrailingCommas = true, CommentHandling = JsonCommentHandling.Skip };

    public static string Join(string path, string name) => path.Length == 0 ? name : name.Length == 0 ? path : ConfigurationPath.Combine(path, name);

    /// <summary>
    /// Returns the entries for a key. There are none if the key was deleted, or its value is too large or of an
    /// unsupported type.
    /// </summary>
    public static KeyValuePair<string, string?>[] Of(string path, KeyChange change) => change switch
    {
        { Type: "string", Texts: [var text] } => text.AsSpan().TrimStart("\uFEFF \t\r\n") is ['{' or '[', ..] ? OfJson(path, text) : [new(path, text)],
        { Type: "ReJSON-RL", Texts: [var json] } => OfJson(path, json),
        { Type: "hash" or "zset" } => [.. change.Texts.Chunk(2).Select(pair => new KeyValuePair<string, string?>(Join(path, pair[0]), pair[1]))],
        { Type: "list" } => OfItems(path, change.Texts),
        { Type: "set" } => OfItems(path, change.Texts.Order(StringComparer.Ordinal)),
        _ => [],
    };

    private static KeyValuePair<string, string?>[] OfItems(string path, IEnumerable<string> items) =>
        [.. items.Select((item, index) => new KeyValuePair<string, string?>(Join(path, $"{index}"), item))];

    /// <summary>
    /// Flattens a JSON document. Text that only starts like JSON, such as <c>{Level} {Message}</c>, becomes a single
    /// string value.
    /// </summary>
    private static KeyValuePair<string, string?>[] OfJson(string path, string text)
    {
        try
        {
            using JsonDocument document = JsonDocument.Parse(text.TrimStart('\uFEFF'), LenientJson);
            return [.. OfElement(path, document.RootElement)];
        }
        catch (Exception error) when (error is JsonException or InvalidOperationException)
        {
            return [new(path, text)];
        }
    }

    private static IEnumerable<KeyValuePair<string, string?>> OfElement(string path, JsonElement element) => element.ValueKind switch
    {
        JsonValueKind.Object => element.EnumerateObject().SelectMany(member => OfElement(Join(path, member.Name), member.Value)),
        JsonValueKind.Array => element.EnumerateArray().SelectMany((item, index) => OfElement(Join(path, $"{index}"), item)),
        _ => [new(path, element.ValueKind == JsonValueKind.Null ? null : element.ToString())],
    };
}
