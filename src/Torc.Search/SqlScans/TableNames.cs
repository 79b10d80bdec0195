using System.Text;

namespace Torc.Search.SqlScans;

/// <summary>Which keys a table name in SQL stands for when no index has that name.</summary>
public static class TableNames
{
    /// <summary><c>user</c>, <c>user:</c> and <c>user:*</c> all stand for the prefix <c>user:</c>.</summary>
    public static byte[] PrefixOf(string name) => Encoding.UTF8.GetBytes(name switch
    {
        [.., '*'] => name[..^1],
        [.., char last] when char.IsLetterOrDigit(last) => name + ":",
        _ => name,
    });
}
