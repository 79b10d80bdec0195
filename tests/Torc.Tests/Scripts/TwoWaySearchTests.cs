using Torc.Scripts.Library;

namespace Torc.Tests.Scripts;

/// <summary>Compares the linear-time substring search with .NET's search.</summary>
public sealed class TwoWaySearchTests
{
    [Theory]
    [InlineData(2, 11, 7)]
    [InlineData(3, 7, 4)]
    public void Every_short_search_finds_the_first_occurrence(int letters, int textBytesMax, int wantedBytesMax)
    {
        List<byte[]> texts = AllStrings(letters, textBytesMax);
        foreach (byte[] wanted in AllStrings(letters, wantedBytesMax).Skip(1))
        {
            texts.Find(text => TwoWaySearch.IndexOf(text, wanted) != text.AsSpan().IndexOf(wanted))
                .ShouldBeNull($"searching for {Convert.ToHexString(wanted)}");
        }
    }

    /// <summary>Returns all strings over an alphabet, ordered by length and starting with the empty string.</summary>
    private static List<byte[]> AllStrings(int letters, int bytesMax)
    {
        List<byte[]> strings = [[]];
        for (int at = 0; strings[at].Length < bytesMax; at++)
        {
            for (byte letter = 0; letter < letters; letter++)
                strings.Add([.. strings[at], letter]);
        }
        return strings;
    }
}
