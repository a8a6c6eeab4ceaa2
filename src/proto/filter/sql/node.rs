//! The syntax tree of a compiled SQL92 expression.

/// A part of an expression.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Node {
    Constant(Constant),
    /// The value of a property, by its index in the expression's list of names.
    Property(usize),
    /// Unary minus. Unknown for anything but a number.
    Negate(Box<Node>),
    /// A bare property used as a condition. As in RocketMQ, it is false whatever its text.
    Condition(Box<Node>),
    Not(Box<Node>),
    /// A conjunction of two or more conditions.
    And(Vec<Node>),
    /// A disjunction of two or more conditions.
    Or(Vec<Node>),
    Equal(Box<(Node, Node)>),
    Order(Order, Box<(Node, Node)>),
    /// A value, its lower and its upper limit.
    Between(Box<(Node, Node, Node)>),
    /// A value below a lower or above an upper limit. Not the opposite of `Between`: each comparison may be unknown.
    NotBetween(Box<(Node, Node, Node)>),
    IsNull(Box<Node>),
    /// Whether a property's text is in the sorted list.
    In(usize, Box<[Box<str>]>),
    Like(Like, Box<Node>),
}

/// A literal.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Constant {
    Null,
    Boolean(bool),
    Integer(i64),
    Double(f64),
    Text(Box<str>),
}

/// An ordering operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Order {
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
}

/// A CONTAINS, STARTSWITH or ENDSWITH test.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Like {
    pub(super) place: Place,
    pub(super) negated: bool,
    pub(super) text: Box<str>,
}

/// Where the pattern must occur in the string.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Place {
    Anywhere,
    Start,
    End,
}

impl Node {
    /// Whether the node is a condition: true, false or unknown for every message.
    pub(super) fn is_boolean(&self) -> bool {
        match self {
            Node::Constant(constant) => matches!(constant, Constant::Null | Constant::Boolean(_)),
            Node::Property(_) | Node::Negate(_) => false,
            _ => true,
        }
    }
}
