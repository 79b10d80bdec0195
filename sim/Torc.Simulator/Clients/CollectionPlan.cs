using System.Globalization;
using Torc.Simulator.Checkers;

namespace Torc.Simulator.Clients;

/// <summary>
/// Generates commands for collections. A key's first letter, its family, gives the type: s (set), h (hash), z (sorted
/// set), l (list) or m (stream, see <see cref="StreamPlan"/>). There are few member names, so that writes collide. Each
/// list element is the ID of the operation that pushed it.
/// </summary>
internal static class CollectionPlan
{
    private const int Names = 5, Scores = 4;

    public static bool IsCollection(char family) => family is 's' or 'h' or 'z' or 'l' or StreamPlan.Family;

    /// <summary>Returns the command that reads an entire collection.</summary>
    public static string[] ReadCommand(string key) => key[0] switch
    {
        's' => ["SMEMBERS", key],
        'h' => ["HGETALL", key],
        'z' => ["ZRANGE", key, "0", "-1", "WITHSCORES"],
        StreamPlan.Family => StreamPlan.ReadCommand(key),
        _ => ["LRANGE", key, "0", "-1"],
    };

    /// <summary>
    /// Returns a write command in the notation of <see cref="CollectionModel"/>, which omits the key.
    /// </summary>
    /// <param name="family">The key's first letter, which gives its type.</param>
    /// <param name="choice">A random number that selects the command and its arguments.</param>
    /// <param name="operationId">The element to push, if the key is a list.</param>
    public static string PickWrite(char family, int choice, long operationId)
    {
        string name = ((char)('a' + choice % Names)).ToString();
        choice /= Names;
        string number = (choice / 4 % Scores).ToString(CultureInfo.InvariantCulture);
        return (family, choice % 4) switch
        {
            ('s', 0) => "SREM " + name,
            ('s', _) => "SADD " + name,
            ('h', 0) => "HDEL " + name,
            ('h', 1) => "HINCRBY " + name,
            ('h', _) => $"HSET {name} {number}",
            ('z', 0) => "ZREM " + name,
            ('z', 1) => "ZINCRBY " + name,
            ('z', _) => $"ZADD {name} {number}",
            (_, 0) => "LPOP",
            (_, 1) => "RPOP",
            (_, 2) => "LPUSH " + operationId.ToString(CultureInfo.InvariantCulture),
            _ => "RPUSH " + operationId.ToString(CultureInfo.InvariantCulture),
        };
    }

    /// <summary>Converts a write from the model's notation to a Redis command.</summary>
    public static string[] ToCommand(string change, string key)
    {
        if (StreamModel.Supports(change))
            return StreamPlan.ToCommand(change, key);
        string[] words = change.Split(' ');
        return words[0] switch
        {
            "HINCRBY" => [words[0], key, words[1], "1"],
            "ZINCRBY" => [words[0], key, "1", words[1]],
            "ZADD" => [words[0], key, words[2], words[1]],
            _ => [words[0], key, .. words[1..]],
        };
    }
}
