using System.Text;
using System.Text.Json;
using Torc.Base;
using Torc.Search.Definitions;
using Torc.Search.Json;

namespace Torc.Search.Documents;

/// <summary>
/// The immutable location of a value in a document: a hash field name, or a path in the syntax of JSON.GET. A path with
/// only names, array indexes and wildcards is evaluated by streaming through the JSON text. Any other path requires
/// parsing the document into a tree.
/// </summary>
public sealed class FieldPath
{
    private const int PathCharsMax = 512;

    /// <summary>
    /// The number of streamed bytes that cost one step of the work budget. Building a tree is more expensive, and costs
    /// one step per byte.
    /// </summary>
    private const int ReadBytesPerStep = 8;

    private readonly Step[]? _steps;
    private readonly DocumentPath? _path;

    private FieldPath(string text, DocumentPath? path) =>
        (Text, Name, _steps, _path) =
        (text, Encoding.UTF8.GetBytes(text), path is null ? null : PlainSteps(path), path);

    public string Text { get; }

    /// <summary>For <c>$name</c>: the path <c>$.name</c>, which applies unless a member is called "$name".</summary>
    private FieldPath? Fallback { get; init; }

    /// <summary><see cref="Text"/> encoded as UTF-8.</summary>
    public byte[] Name { get; }

    /// <summary>The error for a filter in the path that cannot be evaluated, or null.</summary>
    public string? FilterError => _path?.FilterError;

    /// <summary>Whether the path has syntax that older nodes (below cluster feature level 7) cannot parse.</summary>
    public bool NeedsClusterLevel7 => _path is { NeedsClusterLevel7: true };

    /// <summary>
    /// The parts of a JSON document that the path can see, each as the quoted member names that lead to it. A filter
    /// sees the entire document, because it may refer to the root.
    /// </summary>
    public IEnumerable<byte[][]> PartsRead
    {
        get
        {
            PathStep[] steps = _path?.Steps ?? [];
            bool hasFilter = steps.SelectMany(static step => step.Selectors)
                .Any(static selector => selector is Selector.Children { Filter: not null });
            byte[][] names =
            [
                .. steps.TakeWhile(step => !hasFilter && step is { IsRecursive: false, Selectors: [Selector.Member] })
                    .Select(static step => ((Selector.Member)step.Selectors[0]).Name),
            ];
            return (Fallback?.PartsRead ?? []).Append(names);
        }
    }

    /// <exception cref="SearchException">The text is not a valid JSONPath.</exception>
    public static FieldPath Parse(string text, bool isJson)
    {
        if (!isJson)
            return new FieldPath(text, null);
        if (text.Length > PathCharsMax)
            throw new SearchException($"ERR A JSONPath in an index or a query is limited to {PathCharsMax} characters");
        try
        {
            FieldPath? fallback = text is ['$', char first, ..] && PathScanner.IsNameCharacter(first)
                ? new FieldPath(text, DocumentPath.ParseLeniently(Encoding.UTF8.GetBytes("$." + text[1..])))
                : null;
            return new FieldPath(text, DocumentPath.ParseLeniently(Encoding.UTF8.GetBytes(text))) { Fallback = fallback };
        }
        catch (JsonRefusalException refusal)
        {
            throw new SearchException(refusal.Message);
        }
    }

    /// <summary>
    /// Appends the JSON text of each value at the path as a length-prefixed blob. Returns false if the document is
    /// malformed.
    /// </summary>
    /// <exception cref="SearchException">The work budget is exhausted, or the document exceeds a limit.</exception>
    public bool TrySelect(ReadOnlySpan<byte> json, PathBudget work, ByteWriter to)
    {
        int before = to.Length;
        return TrySelectExactly(json, work, to)
            && (to.Length > before || Fallback is null || Fallback.TrySelectExactly(json, work, to));
    }

    private bool TrySelectExactly(ReadOnlySpan<byte> json, PathBudget work, ByteWriter to)
    {
        try
        {
            if (_steps is null)
            {
                SelectInTree(json, work, to);
                return true;
            }
            var reader = new Utf8JsonReader(json, LooseJson.Options);
            if (reader.Read())
                Follow(ref reader, json, _steps, false, to);
            work.Spend(reader.BytesConsumed / ReadBytesPerStep);
            return true;
        }
        catch (Exception failure) when (failure is JsonException or InvalidOperationException)
        {
            return false;
        }
        catch (JsonRefusalException refusal)
        {
            throw new SearchException($"{refusal.Message} (at `{Text}`)");
        }
    }

    /// <summary>
    /// Converts a path for streaming. Returns null if it uses anything but names, non-negative indexes and wildcards.
    /// </summary>
    private static Step[]? PlainSteps(DocumentPath path)
    {
        Step?[] steps = Array.ConvertAll(path.Steps, static step => step.IsRecursive ? (Step?)null : step.Selectors switch
        {
            [Selector.Member member] => new Step(JsonText.Unquote(member.Name).ToArray(), -1),
            [Selector.Element { Index: >= 0 } element] => new Step(null, element.Index),
            [Selector.Children { Filter: null }] => new Step(null, -1),
            _ => null,
        });
        return steps.Contains(null) ? null : [.. steps.OfType<Step>()];
    }

    /// <summary>
    /// Applies the steps to the value that starts at the reader's current token. If <paramref name="readToEnd"/> is set,
    /// the reader is left on the value's last token. Otherwise it stops as soon as no more matches are possible.
    /// </summary>
    private static void Follow(ref Utf8JsonReader reader, ReadOnlySpan<byte> json, ReadOnlySpan<Step> steps, bool readToEnd, ByteWriter to)
    {
        if (steps.IsEmpty)
        {
            int start = (int)reader.TokenStartIndex;
            reader.Skip();
            to.WriteBlob(json[start..(int)reader.BytesConsumed]);
            return;
        }
        bool isObject = reader.TokenType == JsonTokenType.StartObject;
        if (!isObject && reader.TokenType != JsonTokenType.StartArray)
            return;
        Step step = steps[0];
        bool isWildcard = step is { Name: null, Index: < 0 };
        for (int index = 0; reader.Read() && reader.TokenType is not (JsonTokenType.EndObject or JsonTokenType.EndArray); index++)
        {
            bool isChosen = isWildcard || (isObject ? step.Name is not null && reader.ValueTextEquals(step.Name) : index == step.Index);
            if (isObject)
                reader.Read();
            if (!isChosen)
            {
                reader.Skip();
                continue;
            }
            Follow(ref reader, json, steps[1..], readToEnd || isWildcard, to);
            if (!readToEnd && !isWildcard)
                return;
        }
    }

    /// <summary>
    /// Evaluates the path on a parsed tree. The bytes of the selected values are also charged to the budget, because
    /// the caller reads them again.
    /// </summary>
    private void SelectInTree(ReadOnlySpan<byte> json, PathBudget work, ByteWriter to)
    {
        work.Spend(json.Length);
        using var compact = new ByteWriter(json.Length);
        JsonText.Compact(json, compact);
        var limits = new JsonLimits((int)Math.Min(work.Left, JsonLimits.StepsMax));
        using var tree = new JsonTree(compact.Written, limits);
        List<int> values;
        try
        {
            values = _path!.Find(tree);
        }
        finally
        {
            work.Spend(limits.Spent);
        }
        foreach (int value in values)
        {
            work.Spend(sizeof(int) + tree.Text(value).Length);
            to.WriteBlob(tree.Text(value));
        }
    }

    /// <summary>
    /// Selects an object member by name or an array element by index. With neither, it selects all children.
    /// </summary>
    private readonly record struct Step(byte[]? Name, int Index);
}
