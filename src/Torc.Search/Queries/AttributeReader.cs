using System.Text;
using Torc.Search.Definitions;

namespace Torc.Search.Queries;

/// <summary>
/// Parses an optional attribute list of a query clause, <c>=> {$name: value; …}</c>. The caller must read the
/// attribute's value after each successful <see cref="MoveNext"/>.
/// </summary>
internal sealed class AttributeReader(QueryScanner scanner)
{
    private const int AttributesMax = 16;

    private int _count;
    private int _start;
    private string _name = "";

    public bool MoveNext()
    {
        int before = scanner.Position;
        if (_count == 0 && !(scanner.Take("=>") && scanner.Take("{")))
        {
            scanner.Position = before;
            return false;
        }
        bool isSeparated = _count == 0 || scanner.Take(";");
        if (scanner.Take("}"))
            return false;
        if (!isSeparated || ++_count > AttributesMax)
            throw scanner.Expected(isSeparated ? "`}`" : "`;` or `}`");
        _start = scanner.Position;
        scanner.Expect("$");
        _name = scanner.Name("the name of an attribute");
        scanner.Expect(":");
        scanner.SkipSpaces();
        return true;
    }

    public bool Is(string name) => _name.Equals(name, StringComparison.OrdinalIgnoreCase);

    public double Number(double min, double max) => scanner.Number("a number", min, max);

    public int Integer(int min, int max) => scanner.Integer("a number", min, max);

    public bool Boolean()
    {
        int start = scanner.Position;
        return Encoding.UTF8.GetString(scanner.WordOrParameter("true or false")).ToLowerInvariant() switch
        {
            "true" or "1" => true,
            "false" or "0" => false,
            _ => throw scanner.Expected("true or false", start),
        };
    }

    public SearchException UnknownAttributeError(string expectedNames) => scanner.Expected(expectedNames, _start);
}
