using System.Globalization;

namespace Torc.Simulator.Checkers;

/// <summary>
/// A sequential model of a hash, set, sorted set or list. The state is the collection's contents as space-separated
/// text, with <c>name=value</c> for hash fields and scored members, or null if the key does not exist. Sets and hashes
/// are sorted, because their order is unspecified.
/// </summary>
internal static class CollectionModel
{
    /// <summary>Applies a command, and returns its reply as text (null for nil) and the next state.</summary>
    public static (string? Answer, string? Next) Run(string command, string? state)
    {
        string[] words = command.Split(' ');
        List<string> elements = [.. state?.Split(' ') ?? []];
        string? answer = words[0] switch
        {
            "SADD" => Number(elements.Contains(words[1]) ? 0 : Add(elements, words[1])),
            "SREM" => Number(elements.Remove(words[1]) ? 1 : 0),
            "HSET" => Set(elements, words[1], words[2]),
            "HINCRBY" or "ZINCRBY" => Increment(elements, words[1]),
            "HDEL" or "ZREM" => Number(elements.RemoveAll(element => IsNamed(element, words[1]))),
            "ZADD" => Set(elements, words[1], words[2]),
            "RPUSH" => Push(elements, elements.Count, words[1]),
            "LPUSH" => Push(elements, 0, words[1]),
            "LPOP" => Pop(elements, 0),
            "RPOP" => Pop(elements, elements.Count - 1),
            _ => throw new ArgumentException($"no model for {command}", nameof(command)),
        };
        return (answer, Text(command, elements));
    }

    /// <summary>Converts a collection's elements to the model's state format.</summary>
    /// <param name="command">Any command for the collection's type. Its first letter identifies the type.</param>
    /// <param name="elements">The elements, in the order in which they were read.</param>
    public static string? Text(string command, IEnumerable<string> elements)
    {
        IEnumerable<string> inOrder = command[0] switch
        {
            'S' or 'H' => elements.Order(StringComparer.Ordinal),
            'Z' => elements
                .OrderBy(static element => long.Parse(element.AsSpan(element.IndexOf('=') + 1), CultureInfo.InvariantCulture))
                .ThenBy(static element => element, StringComparer.Ordinal),
            _ => elements,
        };
        string text = string.Join(' ', inOrder);
        return text.Length == 0 ? null : text;
    }

    private static string Number(long number) => number.ToString(CultureInfo.InvariantCulture);

    private static bool IsNamed(string element, string name) => element.StartsWith(name + "=", StringComparison.Ordinal);

    private static int Add(List<string> elements, string element)
    {
        elements.Add(element);
        return 1;
    }

    private static string Set(List<string> elements, string name, string value)
    {
        int removed = elements.RemoveAll(element => IsNamed(element, name));
        elements.Add($"{name}={value}");
        return Number(1 - removed);
    }

    private static string Increment(List<string> elements, string name)
    {
        string? old = elements.Find(element => IsNamed(element, name));
        string next = Number((old is null ? 0 : long.Parse(old.AsSpan(name.Length + 1), CultureInfo.InvariantCulture)) + 1);
        Set(elements, name, next);
        return next;
    }

    private static string Push(List<string> elements, int index, string element)
    {
        elements.Insert(index, element);
        return Number(elements.Count);
    }

    private static string? Pop(List<string> elements, int index)
    {
        if (elements.Count == 0)
            return null;
        string element = elements[index];
        elements.RemoveAt(index);
        return element;
    }
}
